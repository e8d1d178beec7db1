package io.sluicemq.protocol.amqp10.message;

import io.sluicemq.base.MixedKeyMap;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.apache.qpid.protonj2.buffer.ProtonBufferAllocator;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.messaging.Target;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.Begin;
import org.apache.qpid.protonj2.types.transport.Flow;
import org.apache.qpid.protonj2.types.transport.Open;
import org.jspecify.annotations.Nullable;

/**
 * The keys of properties (part 2, the type {@code fields}) and of filters (part 3, §3.5.8) are symbols. protonj2 declares them so, but decodes keys of any
 * type. Clients in languages without a type for symbols easily send strings.
 */
public final class SymbolKeys {

    private SymbolKeys() {}

    /**
     * Replaces the string keys in a decoded performative with symbols.
     *
     * @throws IllegalArgumentException if a key has any other type
     */
    public static void enforce(@Nullable Object performative) {
        switch (performative) {
            case Open open -> enforceIn(open.getProperties());
            case Begin begin -> enforceIn(begin.getProperties());
            case Flow flow -> enforceIn(flow.getProperties());
            case Attach attach -> {
                enforceIn(attach.getProperties());
                if (attach.getSource() != null) {
                    enforceIn(attach.getSource().getFilter());
                    enforceIn(attach.getSource().getDynamicNodeProperties());
                }
                if (attach.getTarget() instanceof Target target) {
                    enforceIn(target.getDynamicNodeProperties());
                }
            }
            case null, default -> { /* the readers of errors and outcomes accept any key */ }
        }
    }

    private static void enforceIn(@Nullable Map<Symbol, Object> map) {
        if (map != null && !hasOnlySymbols(map)) {
            Map<Object, Object> sent = new MixedKeyMap<>();
            sent.putAll(map);
            map.clear();
            sent.forEach((key, value) -> map.put(toSymbol(key), value));
        }
    }

    private static boolean hasOnlySymbols(Map<?, ?> map) {
        return map.keySet().stream().allMatch(key -> key instanceof Symbol);
    }

    private static Symbol toSymbol(@Nullable Object key) {
        if (key instanceof Symbol symbol) {
            return symbol;
        }
        if (!(key instanceof String text)) {
            throw new IllegalArgumentException("the key of a property or filter is not a symbol");
        }
        byte[] bytes = text.getBytes(StandardCharsets.US_ASCII);
        SymbolCacheGuard.beforeDecoding(bytes, 0, bytes.length);
        return Symbol.getSymbol(ProtonBufferAllocator.defaultAllocator().copy(bytes), true);
    }
}
