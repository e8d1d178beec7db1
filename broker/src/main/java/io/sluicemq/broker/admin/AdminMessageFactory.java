package io.sluicemq.broker.admin;

import io.sluicemq.api.Message;
import io.sluicemq.api.admin.AdminPublishRequest;

/** Encodes a message published through the admin API in a protocol's format. Called on any loop. */
public interface AdminMessageFactory {

    /** @throws IllegalArgumentException if the format cannot represent the message */
    Message message(AdminPublishRequest publication);
}
