package io.sluicemq.broker.admin;

import io.sluicemq.api.admin.AdminPublishRequest;
import io.sluicemq.api.message.Message;

/** Encodes a message published through the admin API in a protocol's format. Called on any loop. */
public interface AdminMessageFactory {

    /** @throws IllegalArgumentException if the format cannot represent the message */
    Message message(AdminPublishRequest publication);
}
