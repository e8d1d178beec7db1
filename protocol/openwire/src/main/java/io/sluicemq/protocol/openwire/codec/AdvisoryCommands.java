package io.sluicemq.protocol.openwire.codec;

import io.sluicemq.protocol.common.address.JmsDestination;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.SessionMemberId;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Builds the command that ActiveMQ's clients read from an advisory's {@code dataStructure} field. */
public final class AdvisoryCommands {

    private AdvisoryCommands() {}

    /**
     * Writes the command that corresponds to an advisory's headers, or else an absent value.
     *
     * @param legacy whether to write version 9
     */
    public static void write(OpenWireWriter out, Map<String, @Nullable Object> headers, boolean legacy) {
        Function<String, @Nullable String> text = name -> headers.get(name) instanceof String value ? value : null;
        String kind = String.valueOf(text.apply("sluicemq_event"));
        String connection = String.valueOf(text.apply("connection"));
        boolean topic = kind.startsWith("topic") || "multicast".equals(text.apply("routingType"));
        String name = String.valueOf(text.apply(topic ? "destination" : "name"));
        JmsDestination destination = new JmsDestination(name, topic, Boolean.TRUE.equals(headers.get("temporary")));
        // A consumer's tag is unique only within its channel, so its queue is a part of the ID.
        SessionMemberId consumer = new SessionMemberId(
                Integer.toUnsignedLong(String.valueOf(text.apply("queue")).hashCode()),
                Integer.toUnsignedLong(String.valueOf(text.apply("consumerId")).hashCode()));
        switch (kind.startsWith("connection") || OpenWireHeader.isReadable(name) ? kind : "") {
            case "queue_created", "topic_created" -> destinationInfo(out, destination, true);
            case "queue_deleted", "topic_deleted" -> destinationInfo(out, destination, false);
            case "connection_opened" -> {
                out.bool(true).command(OpenWireType.CONNECTION_INFO).begin(OpenWireType.CONNECTION_ID)
                        .string(connection);
                out.string(text.apply("clientId")).string(null).string(text.apply("userName"));
                out.zeros(6).string(connection); // brokerPath, five flags, clientIp
            }
            case "connection_closed" -> out.bool(true).command(OpenWireType.REMOVE_INFO)
                    .begin(OpenWireType.CONNECTION_ID).string(connection).int64(0);
            case "consumer_created" -> {
                out.bool(true).command(OpenWireType.CONSUMER_INFO).consumerId(connection, consumer).bool(false);
                out.destination(destination).zeros(2 * Integer.BYTES + 1).string(text.apply("selector"));
                out.zeros(legacy ? 11 : 12); // the fields from clientId, which version 9 lacks, to networkConsumerPath
            }
            case "consumer_closed" ->
                out.bool(true).command(OpenWireType.REMOVE_INFO).consumerId(connection, consumer).int64(0);
            default -> out.bool(false);
        }
    }

    static void destinationInfo(OpenWireWriter out, JmsDestination destination, boolean added) {
        out.bool(true).command(OpenWireType.DESTINATION_INFO).bool(false).destination(destination);
        out.int8(added ? 0 : 1).zeros(Long.BYTES + 1); // timeout, brokerPath
    }
}
