package io.sluicemq.api.admin;

import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.PortableMessage;
import java.util.List;

/**
 * A message as shown by the admin API.
 *
 * @param format the name of the format in which it was published
 * @param message the decoded message; its body is {@link #body}, or a typed value if it is one and is not truncated
 * @param body the body, possibly truncated
 * @param bodyBytes the full body length
 * @param remaining the number of ready messages behind it when it was fetched
 * @param deaths the dead-letter history, newest first
 */
public record MessageView(
        String format, String exchange, String routingKey, boolean redelivered, int deliveryCount, boolean durable,
        PortableMessage message, byte[] body, int bodyBytes, long remaining, long publishedMillis,
        List<DeadLetterEvent> deaths) {}
