package io.sluicemq.protocol.artemis;

import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.protocol.artemis.codec.PacketReader;
import io.sluicemq.protocol.artemis.codec.PacketType;
import io.sluicemq.protocol.artemis.message.CoreHeader;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The fields of the four packets that create a queue, with the queue's attributes as broker arguments. */
final class CoreQueueRequest {
    // The arguments that only this protocol reads.
    static final String ANYCAST = QueueSpec.ANYCAST;
    static final String FILTER = "core.filter";
    static final String SINGLE_CONSUMER = "core.single-consumer";

    final String address;
    final String name;
    final @Nullable String filter;
    final boolean durable;
    final boolean shared;
    final boolean temporary;
    final boolean requiresResponse;
    final Map<String, Object> arguments = new HashMap<>();

    /** The requested attributes that the broker does not have. */
    final List<String> unsupported = new ArrayList<>();

    final byte routingType;
    final boolean autoCreated;

    CoreQueueRequest(byte type, PacketReader in) {
        address = in.name();
        name = in.name();
        filter = in.nullableSimpleString();
        durable = in.bool();
        shared = type == PacketType.CREATE_SHARED_QUEUE || type == PacketType.CREATE_SHARED_QUEUE_V2;
        temporary = !shared && in.bool();
        byte sharedType = type == PacketType.CREATE_SHARED_QUEUE_V2 ? in.int8() : CoreHeader.UNSPECIFIED;
        requiresResponse = in.bool();
        autoCreated = type == PacketType.CREATE_QUEUE_V2 && in.bool();
        routingType = type == PacketType.CREATE_QUEUE_V2 ? in.int8() : sharedType;
        if (type == PacketType.CREATE_QUEUE_V2) {
            readAttributes(in.int32(), in.bool(), in);
        } else if (type == PacketType.CREATE_SHARED_QUEUE_V2) {
            readAttributes(has(in) ? in.int32() : -1, has(in) && in.bool(), in);
        }
    }

    /** Returns whether a nullable field has a value. Older clients omit the last fields. */
    private static boolean has(PacketReader in) {
        return in.remaining() > 0 && in.bool();
    }

    private void readAttributes(int maxConsumers, boolean purges, PacketReader in) {
        if (maxConsumers == 1) {
            arguments.put(SINGLE_CONSUMER, true);
        }
        refuseIf(maxConsumers != 1 && maxConsumers != -1, "max-consumers other than 1");
        refuseIf(purges, "purge-on-no-consumers");
        if (has(in) && in.bool()) {
            arguments.put("x-single-active-consumer", true);
        }
        if (has(in) && in.bool()) {
            arguments.put("x-last-value-key", "_AMQ_LVQ_NAME");
        }
        if (has(in)) {
            arguments.put("x-last-value-key", in.name());
        }
        if (has(in) && in.bool()) {
            arguments.put("x-non-destructive", true);
        }
        refuseIf(has(in) && in.int32() > 0, "consumers-before-dispatch");
        refuseIf(has(in) && in.int64() > 0, "delay-before-dispatch");
        refuseIf(has(in) && in.bool(), "group-rebalance");
        refuseIf(has(in) && in.int32() >= 0, "group-buckets");
        refuseIf(has(in) && in.bool() && durable, "auto-delete");
        refuseIf(has(in) && in.int64() > 0, "auto-delete-delay");
        refuseIf(has(in) && in.int64() > 0, "auto-delete-message-count");
        refuseIf(has(in) && !in.name().isEmpty(), "group-first-key");
        long ringSize = has(in) ? in.int64() : -1;
        if (ringSize >= 0) {
            arguments.put("x-max-length", ringSize);
        }
        refuseIf(has(in) && !in.bool(), "enabled=false");
        refuseIf(has(in) && in.bool(), "group-rebalance-pause-dispatch");
    }

    private void refuseIf(boolean requested, String attribute) {
        if (requested) {
            unsupported.add(attribute);
        }
    }
}
