package io.sluicemq.protocol.amqp091.client;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp091.client.Publication.Confirmation;
import io.sluicemq.protocol.amqp091.codec.BasicProperties;
import io.sluicemq.protocol.amqp091.codec.MethodId;
import io.sluicemq.protocol.amqp091.codec.ProtocolFaultException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.zip.CRC32C;

/** Matches the confirms and returns of a channel to its publishes. */
@LoopOwned
final class UnconfirmedPublishes {

    /** The checksum of a body that is transferred in pieces. It matches every other. */
    private static final long UNKNOWN = -1;

    private static final class Entry {
        private final int fingerprint;
        private final long checksum;
        private final Consumer<Confirmation> onConfirmed;
        private boolean returned;

        Entry(int fingerprint, long checksum, Consumer<Confirmation> onConfirmed) {
            this.fingerprint = fingerprint;
            this.checksum = checksum;
            this.onConfirmed = onConfirmed;
        }
    }

    private final TreeMap<Long, Entry> entries = new TreeMap<>();
    private long published;

    void add(Publication publication, long bodyBytes) {
        entries.put(++published, new Entry(fingerprint(publication.message(), bodyBytes),
                checksum(publication.message(), bodyBytes), publication.onConfirmed()));
    }

    /** A return precedes its confirm but has no number. Marking every candidate can duplicate a message, but loses none. */
    void onReturn(WireMessage message, long bodyBytes) {
        int returned = fingerprint(message, bodyBytes);
        long checksum = checksum(message, bodyBytes);
        List<Entry> matching = entries.values().stream()
                .filter(each -> each.fingerprint == returned
                        && (each.checksum == checksum || each.checksum == UNKNOWN || checksum == UNKNOWN))
                .toList();
        (matching.isEmpty() ? entries.values() : matching).forEach(each -> each.returned = true);
    }

    void onConfirm(long tag, boolean multiple, boolean accepted) {
        if (tag < 0 || tag > published) {
            throw Amqp091Client.unexpected(MethodId.BASIC_ACK, "a confirm for message " + tag + " of " + published);
        }
        long last = multiple && tag == 0 ? published : tag;
        long first = multiple ? 0 : tag;
        while (entries.ceilingEntry(first) instanceof Map.Entry<Long, Entry> next && next.getKey() <= last) {
            Entry entry = next.getValue();
            entries.remove(next.getKey());
            entry.onConfirmed.accept(entry.returned
                    ? Confirmation.UNROUTABLE
                    : accepted ? Confirmation.ACCEPTED : Confirmation.REJECTED);
        }
    }

    void clear() {
        entries.clear();
    }

    /** A small body is sent in pieces too if it is stored as chunks, as that of a shared dead letter is. */
    private static long checksum(WireMessage message, long bodyBytes) {
        if (message.body().length != bodyBytes) {
            return UNKNOWN;
        }
        CRC32C checksum = new CRC32C();
        checksum.update(message.body());
        return checksum.getValue();
    }

    /** It omits the other properties, which a broker may change. */
    private static int fingerprint(WireMessage message, long bodyBytes) {
        try {
            String id = BasicProperties.of(message.properties()).messageId();
            return Objects.hash(message.routingKey(), id, bodyBytes);
        } catch (ProtocolFaultException e) {
            return 0; // only a returned message can be malformed, and it then matches no publish
        }
    }
}
