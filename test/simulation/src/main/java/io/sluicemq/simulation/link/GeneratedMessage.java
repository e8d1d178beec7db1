package io.sluicemq.simulation.link;

import io.sluicemq.api.message.BodyStore;
import io.sluicemq.api.message.Message;
import io.sluicemq.protocol.amqp091.Amqp091MessageFormat;
import io.sluicemq.protocol.amqp091.codec.BasicProperties;
import io.sluicemq.protocol.amqp091.codec.BasicPropertiesEditor;
import io.sluicemq.protocol.amqp091.codec.BasicProperty;
import io.sluicemq.protocol.amqp091.codec.FieldTable;
import io.sluicemq.simulation.SimulatedMessageFormat;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;

/**
 * A persistent message that may strain a limit of a link or its peer. It is published without the checks of a protocol,
 * as one that was converted from another protocol is.
 */
record GeneratedMessage(long id, String queue, Kind kind, Message message) {

    static final String ID = "id";
    static final int FRAME_BYTES = 8192;
    static final int MAX_MESSAGE_BYTES = BodyStore.THRESHOLD_BYTES + 20_000;

    /** The peer closes the connection when it reads this. */
    static final String FATAL_TEXT = "fatal text";

    enum Kind {
        ORDINARY,
        LARGE,
        NESTED,
        OTHER_USER,
        HEADER_NEAR_FRAME_SIZE,
        OVERSIZED,
        INVALID_EXPIRATION,
        INVALID_KEYS,
        DIRECT_REPLY_TO,
        FATAL
    }

    static GeneratedMessage of(long id, String queue, RandomGenerator random) {
        Kind kind = random.nextInt(4) > 0 ? Kind.ORDINARY : Kind.values()[random.nextInt(Kind.values().length)];
        BasicPropertiesEditor editor =
                BasicProperties.EMPTY.edit().set(BasicProperty.DELIVERY_MODE, 2).setHeader(ID, id);
        int bodyBytes = random.nextInt(random.nextInt(8) == 0 ? 3 * FRAME_BYTES : 100);
        switch (kind) {
            case ORDINARY -> {}
            case LARGE -> bodyBytes = BodyStore.THRESHOLD_BYTES + random.nextInt(-20, 10_000);
            case NESTED -> editor.setHeader("nested", nested(random.nextInt(20, FieldTable.MAX_DEPTH), random));
            case OTHER_USER -> editor.set(BasicProperty.USER_ID, "another user");
            case HEADER_NEAR_FRAME_SIZE -> editor.setHeader("h", "x".repeat(FRAME_BYTES - random.nextInt(150)));
            case OVERSIZED -> bodyBytes = MAX_MESSAGE_BYTES + random.nextInt(1000);
            case INVALID_EXPIRATION -> editor.set(BasicProperty.EXPIRATION, random.nextBoolean() ? "soon" : "-1");
            case INVALID_KEYS -> editor.setHeader(random.nextBoolean() ? "CC" : "BCC",
                    random.nextBoolean() ? "key" : List.of(1));
            case DIRECT_REPLY_TO -> editor.set(BasicProperty.REPLY_TO, "amq.rabbitmq.reply-to");
            case FATAL -> editor.setHeader("h", FATAL_TEXT);
        }
        return of(id, queue, kind, editor, bodyBytes);
    }

    /** Returns a message of a fixed size, which is {@link Kind#FATAL} or has no unusual properties. */
    static GeneratedMessage of(long id, String queue, Kind kind, int bodyBytes) {
        return of(id, queue, kind, BasicProperties.EMPTY.edit().set(BasicProperty.DELIVERY_MODE, 2).setHeader(ID, id)
                .setHeader("h", kind == Kind.FATAL ? FATAL_TEXT : ""), bodyBytes);
    }

    private static GeneratedMessage of(long id, String queue, Kind kind, BasicPropertiesEditor editor, int bodyBytes) {
        return new GeneratedMessage(id, queue, kind, new Message(Amqp091MessageFormat.INSTANCE, "", queue, List.of(),
                editor.build().bytes(), SimulatedMessageFormat.body(id, bodyBytes), true, 0, Message.NO_TTL, null));
    }

    private static Object nested(int depth, RandomGenerator random) {
        Object value = "leaf";
        for (int i = 0; i < depth; i++) {
            value = random.nextBoolean() ? Map.of("n", value) : List.of(value);
        }
        return value;
    }

    @Override
    public String toString() {
        return kind + " message " + id + " in " + queue;
    }
}
