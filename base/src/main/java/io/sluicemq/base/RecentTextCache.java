package io.sluicemq.base;

import java.util.LinkedHashMap;
import org.jspecify.annotations.Nullable;

/** The most recently written texts, by small keys, up to a size in bytes. Thread-safe. */
public final class RecentTextCache<K> {
    /** An entry with its key and the header of its text. */
    private static final int ENTRY_BYTES = 128;

    private final long maxBytes;
    private final LinkedHashMap<K, String> texts = new LinkedHashMap<>();
    private long bytes;
    private volatile boolean empty = true;

    public RecentTextCache(long maxBytes) {
        this.maxBytes = maxBytes;
    }

    /** Takes no lock. */
    public boolean isEmpty() {
        return empty;
    }

    public synchronized long sizeBytes() {
        return bytes;
    }

    public synchronized @Nullable String get(K key) {
        return texts.get(key);
    }

    public synchronized void put(K key, String text) {
        bytes += sizeOf(text) - sizeOf(texts.putLast(key, text));
        while (bytes > maxBytes) {
            bytes -= sizeOf(texts.pollFirstEntry().getValue());
        }
        empty = texts.isEmpty();
    }

    private static long sizeOf(@Nullable String text) {
        return text == null ? 0 : ENTRY_BYTES + 2L * text.length();
    }
}
