package io.sluicemq.protocol.stomp;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A message as a STOMP consumer receives it, without the headers of one delivery.
 *
 * @param id the JMS message ID, or null
 * @param text whether the body is text, which is sent without {@code content-length}
 * @param headers not modified
 */
record StompHeader(@Nullable String id, boolean text, Map<String, String> headers) {}
