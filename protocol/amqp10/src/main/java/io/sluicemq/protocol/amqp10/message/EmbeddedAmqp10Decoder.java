package io.sluicemq.protocol.amqp10.message;

import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.topology.RoutingType;
import io.sluicemq.protocol.common.jms.JmsRules;
import io.sluicemq.protocol.common.producer.EmbeddedMessageDecoder;
import io.sluicemq.protocol.common.producer.StoredBody;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** Decodes an AMQP 1.0 message (part 3 §3.2) that another broker forwards inside a message of another protocol. */
public final class EmbeddedAmqp10Decoder implements EmbeddedMessageDecoder {

    private static final byte[] JMS_USER_ID = Amqp10MessageParser.ascii(JmsRules.USER_ID);

    private final Amqp10MessageParser parser = new Amqp10MessageParser();
    private ByteBuffer bodyPart = ByteBuffer.allocate(0);
    private final TransferAssembler assembler =
            new TransferAssembler((bytes, from, length) -> bodyPart = ByteBuffer.wrap(bytes, from, length), _ -> false);

    @Override
    public ByteBuffer add(ByteBuffer piece) {
        bodyPart = ByteBuffer.allocate(0);
        assembler.add(piece.array(), piece.arrayOffset() + piece.position(), piece.remaining(), parser);
        if (assembler.headBytes() > TransferAssembler.MAX_HEAD_BYTES) {
            throw new IllegalArgumentException(
                    "the sections before the body exceed " + TransferAssembler.MAX_HEAD_BYTES + " bytes");
        }
        return bodyPart;
    }

    @Override
    public void finish(byte[] body, StoredBody stored, UserPrincipal sender) {
        try {
            if (!assembler.read(parser, body, stored).hasValidUserId(sender)) {
                Amqp10ValueWriter head = withoutUserId(parser.header());
                parser.read(head.bytes(), head.length(), parser.body(), stored, false);
            }
        } catch (MalformedMessageException e) {
            throw new IllegalArgumentException(e.getMessage(), e);
        }
    }

    private static Amqp10ValueWriter withoutUserId(byte[] head) {
        Amqp10ValueWriter out = new Amqp10ValueWriter(head.length);
        int at = 0;
        while (at < head.length) {
            int value = EncodedValueReader.end(head, at + 1);
            int end = EncodedValueReader.end(head, value);
            switch (EncodedValueReader.section(head, at)) {
                case MessageSectionCode.PROPERTIES ->
                    Amqp10MessageEncoder.copyPropertiesWithout(MessageSectionCode.USER_ID, head, value, out);
                case MessageSectionCode.APPLICATION_PROPERTIES -> {
                    int map = out.copy(head, at, value).open(Amqp10TypeCode.MAP_32);
                    out.close(map, Amqp10MessageEncoder.copyEntries(
                            head, value, (bytes, key) -> !EncodedValueReader.isText(bytes, key, JMS_USER_ID), out));
                }
                default -> out.copy(head, at, end);
            }
            at = end;
        }
        return out;
    }

    @Override
    public @Nullable RoutingType routingType() {
        Byte kind = parser.jmsDestination(); // odd for a topic or a temporary topic
        return kind == null ? null : (kind & 1) == 0 ? RoutingType.ANYCAST : RoutingType.MULTICAST;
    }

    @Override
    public Message toMessage(String exchange, String routingKey, long expiresAtMillis, long nowMillis) {
        if (expiresAtMillis > 0) {
            parser.setRemainingTtl(Math.max(0, expiresAtMillis - nowMillis));
        }
        return parser.withoutDelay().toMessage(exchange, routingKey, null, nowMillis);
    }
}
