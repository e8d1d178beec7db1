package io.sluicemq.protocol.amqp10.message;

import io.sluicemq.api.value.Described;
import java.time.Instant;
import java.util.Date;
import java.util.LinkedHashMap;
import java.util.Map;
import org.apache.qpid.protonj2.types.DescribedType;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.UnknownDescribedType;
import org.apache.qpid.protonj2.types.transport.Attach;

/** protonj2 decodes a timestamp as a long, but only its type tells a stream's start time from an offset. */
public final class TimestampFilters {
    /** The fields of an attach (§2.7.3) and of a source (§3.5.3). */
    private static final int SOURCE = 5;
    private static final int FILTER = 7;

    private TimestampFilters() {}

    /** Turns the filters that were sent as timestamps into dates. The attach was decoded from the offset {@code start}. */
    public static void restore(Attach attach, byte[] bytes, int start) {
        if (attach.getSource() == null || attach.getSource().getFilter() == null) {
            return;
        }
        Map<Symbol, Object> filters = new LinkedHashMap<>(attach.getSource().getFilter());
        int source = EncodedValueReader.field(bytes, EncodedValueReader.end(bytes, start + 1), SOURCE);
        int map = EncodedValueReader.field(bytes, EncodedValueReader.end(bytes, source + 1), FILTER);
        Amqp10ValueDecoder.decodeMap(bytes, map).forEach((name, sent) -> {
            if (sent instanceof Described(_, Instant time)
                    && filters.get(Symbol.valueOf(name)) instanceof DescribedType decoded) {
                filters.put(Symbol.valueOf(name), new UnknownDescribedType(decoded.getDescriptor(), Date.from(time)));
            }
        });
        attach.getSource().setFilter(filters);
    }
}
