package io.sluicemq.protocol.amqp10.message;

import io.sluicemq.base.CopyOnWriteMap;
import java.nio.charset.StandardCharsets;
import org.apache.qpid.protonj2.types.Symbol;

/**
 * Keeps clients from filling protonj2's cache of symbols with one hash code, which it would search linearly for every client of
 * the process. The cache has no setting and never evicts, so this class fills it with harmless symbols once clients have sent
 * more than the protocol knows. Later symbols are decoded without it. Thread-safe.
 */
final class SymbolCacheGuard {
    static final int MAX_CLIENT_SYMBOLS = 128;

    // The limits of the cache.
    private static final int CACHED_SYMBOLS = 8192;
    private static final int CACHED_SYMBOL_BYTES = 64;

    /** No symbol of a client has this character. */
    private static final String FILLED = "\uFFFF";

    /** Concurrent writers can lose an entry, which only delays or repeats the filling. */
    private static final CopyOnWriteMap<String, Boolean> SEEN = new CopyOnWriteMap<>();

    private SymbolCacheGuard() {}

    /** Call before protonj2 decodes a symbol. */
    static void beforeDecoding(byte[] bytes, int from, int to) {
        if (to - from > CACHED_SYMBOL_BYTES || SEEN.containsKey(FILLED)) {
            return;
        }
        String symbol = new String(bytes, from, to - from, StandardCharsets.ISO_8859_1);
        if (SEEN.get(symbol) == null) {
            SEEN.put(symbol, true);
            if (SEEN.size() > MAX_CLIENT_SYMBOLS) {
                for (int i = 0; i < CACHED_SYMBOLS; i++) {
                    Symbol _ = Symbol.valueOf(Integer.toString(i));
                }
                SEEN.put(FILLED, true);
            }
        }
    }
}
