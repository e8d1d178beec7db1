package io.sluicemq.harness;

import jakarta.jms.BytesMessage;
import jakarta.jms.JMSException;
import jakarta.jms.MapMessage;
import jakarta.jms.Message;
import jakarta.jms.ObjectMessage;
import jakarta.jms.Session;
import jakarta.jms.StreamMessage;
import jakarta.jms.TextMessage;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;

/** The kinds of JMS body. A seed and an approximate size determine the content, so that a consumer can verify it. */
public enum JmsBody {
    BYTES,
    /** Has characters of one to four bytes in UTF-8. */
    TEXT,
    OBJECT,
    /** Has many small values of every type. */
    MAP,
    STREAM,
    /** Has a long string and a long byte array between small values. */
    LONG_VALUE_MAP,
    LONG_VALUE_STREAM;

    private static final int SMALL_VALUE_BYTES = 8;

    /** Repeating blocks of this length keeps generating and compressing a body cheap. */
    private static final int BLOCK = 4000;

    private static final String[] WORDS = {"a", "queue ", "\u00e9", "\u20ac", "0123456789", "\ud83d\ude00"};

    public Message create(Session session, int seed, int bytes) throws JMSException {
        return switch (this) {
            case BYTES -> {
                BytesMessage message = session.createBytesMessage();
                message.writeBytes(bytes(seed, bytes));
                yield message;
            }
            case TEXT -> session.createTextMessage(text(seed, bytes));
            case OBJECT -> session.createObjectMessage(text(seed, bytes));
            case MAP, LONG_VALUE_MAP -> {
                MapMessage message = session.createMapMessage();
                List<Object> values = values(seed, bytes);
                for (int i = 0; i < values.size(); i++) {
                    message.setObject("k" + i, values.get(i));
                }
                yield message;
            }
            case STREAM, LONG_VALUE_STREAM -> {
                StreamMessage message = session.createStreamMessage();
                for (Object value : values(seed, bytes)) {
                    message.writeObject(value);
                }
                yield message;
            }
        };
    }

    /** Throws unless the message has the type and the content that {@link #create} gives it. */
    public void verify(Message message, int seed, int bytes) throws JMSException {
        boolean intact = switch (this) {
            case BYTES -> {
                byte[] body = new byte[(int) ((BytesMessage) message).getBodyLength()];
                ((BytesMessage) message).readBytes(body);
                yield Arrays.equals(body, bytes(seed, bytes));
            }
            case TEXT -> text(seed, bytes).equals(((TextMessage) message).getText());
            case OBJECT -> text(seed, bytes).equals(((ObjectMessage) message).getObject());
            case MAP, LONG_VALUE_MAP -> {
                MapMessage map = (MapMessage) message;
                List<Object> values = values(seed, bytes);
                boolean equal = !map.itemExists("k" + values.size());
                for (int i = 0; i < values.size(); i++) {
                    equal &= Objects.deepEquals(values.get(i), map.getObject("k" + i));
                }
                yield equal;
            }
            case STREAM, LONG_VALUE_STREAM -> {
                boolean equal = true;
                for (Object value : values(seed, bytes)) {
                    equal &= Objects.deepEquals(value, ((StreamMessage) message).readObject());
                }
                yield equal;
            }
        };
        if (!intact) {
            throw new IllegalStateException("the " + this + " body with the seed " + seed + " is corrupt");
        }
    }

    /** Returns bytes that compress to about a half. */
    private static byte[] bytes(int seed, int length) {
        byte[] bytes = new byte[length];
        new SplittableRandom(seed).nextBytes(bytes);
        for (int i = BLOCK; i < length; i += 2 * BLOCK) {
            Arrays.fill(bytes, i, Math.min(length, i + BLOCK), (byte) 0);
        }
        return bytes;
    }

    private String text(int seed, int characters) {
        SplittableRandom random = new SplittableRandom(seed);
        // The OpenWire client corrupts supplementary characters in a map, even those that it has written itself.
        int words = this == MAP || this == LONG_VALUE_MAP ? WORDS.length - 1 : WORDS.length;
        StringBuilder text = new StringBuilder();
        while (text.length() < Math.min(characters, BLOCK)) {
            text.append(WORDS[random.nextInt(words)]);
        }
        return text.toString().repeat(Math.max(1, Math.ceilDiv(characters, Math.max(BLOCK, text.length()))));
    }

    private List<Object> values(int seed, int bytes) {
        if (this == LONG_VALUE_MAP || this == LONG_VALUE_STREAM) {
            // Qpid JMS 0-x cannot send a longer string in a map.
            String text = text(seed, this == LONG_VALUE_MAP ? Math.min(bytes / 4, 30_000) : bytes / 4);
            return List.of(seed, text, true, bytes(seed, bytes), "last");
        }
        List<Object> values = new ArrayList<>();
        for (int i = 0; i < bytes / SMALL_VALUE_BYTES / (this == MAP ? 2 : 1); i++) {
            int value = seed + i;
            values.add(switch (i % 9) {
                case 0 -> value;
                case 1 -> (long) value << 20;
                case 2 -> value / 8.0;
                case 3 -> value / 4f;
                case 4 -> (short) value;
                case 5 -> (byte) value;
                case 6 -> value % 2 == 0;
                case 7 -> bytes(value, 1 + i % 40);
                default -> text(value, i % 40);
            });
        }
        return values;
    }
}
