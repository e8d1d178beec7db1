package io.sluicemq.api.admin;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.PortableMessage;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Serves the messages that clients send to the peers' management addresses. Thread-safe and non-blocking. */
public interface ManagementService {

    /**
     * @param replies the messages for the request's reply address, which describe the error if there is one
     * @param error why the request failed, for a client that named no reply address; null on success
     */
    record Response(List<PortableMessage> replies, @Nullable String error) {}

    /** Runs a request with the caller's admin role and permissions. The future never fails. */
    CompletableFuture<Response> handle(AdminCaller caller, String virtualHost, Message request);
}
