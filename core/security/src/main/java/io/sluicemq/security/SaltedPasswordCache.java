package io.sluicemq.security;

import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/** Computes salted passwords off the event loops, and keeps them so that reconnecting is cheap (RFC 5802 §5.1). */
final class SaltedPasswordCache implements AutoCloseable {

    private static final int MAX_ENTRIES = 256;

    private final PasswordHashExecutor executor;
    private final Map<List<Object>, byte[]> known = new ConcurrentHashMap<>();

    SaltedPasswordCache(PasswordHashExecutor executor) {
        this.executor = executor;
    }

    /** Calls {@code result} on any thread, or returns false if too many hashes are queued. */
    boolean get(ScramHash hash, String password, byte[] salt, int iterations, Consumer<byte[]> result) {
        List<Object> key = List.of(hash, password, ScramMessageParser.base64(salt), iterations);
        byte[] cached = known.get(key);
        if (cached != null) {
            result.accept(cached);
            return true;
        }
        return executor.tryRun(() -> {
            if (known.size() >= MAX_ENTRIES) {
                known.clear();
            }
            byte[] salted = known.computeIfAbsent(key, _ -> hash.salted(password, salt, iterations));
            if (!Thread.currentThread().isInterrupted()) { // otherwise the broker has stopped
                result.accept(salted);
            }
        });
    }

    @Override
    public void close() {
        executor.close();
    }
}
