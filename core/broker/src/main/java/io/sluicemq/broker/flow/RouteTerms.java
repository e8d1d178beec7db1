package io.sluicemq.broker.flow;

import io.sluicemq.api.message.AddressScope;
import io.sluicemq.api.producer.UnroutableHandler;
import java.util.List;

/**
 * The context, besides its content, for routing a waiting message again. Consecutive messages share one instance.
 *
 * @param version that of the {@link RouteChanges} before the message was routed
 * @param hiddenKeys its BCC keys, which routing removes from it
 */
public record RouteTerms(long version, AddressScope scope, List<String> hiddenKeys, UnroutableHandler unroutable) {

    private static final int KEY_BYTES = 48;

    /** Returns the memory of the hidden keys. */
    public int memoryBytes() {
        return hiddenKeys.isEmpty() ? 0 : hiddenKeys.stream().mapToInt(key -> KEY_BYTES + key.length()).sum();
    }
}
