package io.sluicemq.api.admin;

import io.sluicemq.api.message.Message;

/**
 * A message as the admin API returns it. The caller decodes it with {@code message.format()}, outside the event loops.
 *
 * @param id identifies the message in its queue until the broker restarts or fails over, or until a scheduled message
 *     becomes due; empty for the result of a get
 * @param cursor the value of {@link MessageAdmin.Browse#after} for the messages that follow this one
 * @param message a copy that has the requested part of the stored body
 * @param bodyBytes the length of the whole stored body
 * @param remaining the number of ready messages behind it when a get fetched it
 */
public record MessageView(
        String id, String cursor, MessageState state, Message message, int bodyBytes, boolean redelivered,
        int deliveryCount, long remaining) {}
