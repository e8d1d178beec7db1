package io.sluicemq.security;

/**
 * Parses a SASL AMQPLAIN response: a field table (AMQP 0-9-1 §4.2.5.5) without its length prefix that contains the long
 * strings {@code LOGIN} and {@code PASSWORD}.
 */
final class AmqplainResponse {

    private final byte[] response;
    private int at;

    private AmqplainResponse(byte[] response) {
        this.response = response;
    }

    /** Parses a response, or throws {@link Refusal} if it is malformed. */
    static Credentials read(byte[] response) {
        return new AmqplainResponse(response).credentials();
    }

    private Credentials credentials() {
        String name = null;
        int passwordAt = -1;
        int passwordLength = 0;
        while (at < response.length) {
            int keyLength = take(1);
            String key = Credentials.text(response, at, skip(keyLength));
            int type = take(1);
            boolean login = key.equals("LOGIN");
            boolean password = key.equals("PASSWORD");
            if (!login && !password) {
                skip(lengthOf(type));
                continue;
            }
            if (type != 'S' || (login ? name != null : passwordAt >= 0)) {
                throw Refusal.malformed("AMQPLAIN LOGIN and PASSWORD must each be a single long string");
            }
            int length = lengthOf(type);
            if (login) {
                name = Credentials.text(response, at, skip(length));
            } else {
                passwordAt = at;
                passwordLength = skip(length);
            }
        }
        if (name == null || passwordAt < 0) {
            throw Refusal.malformed("AMQPLAIN response is missing LOGIN or PASSWORD");
        }
        return new Credentials(name, response, passwordAt, passwordLength);
    }

    /** Returns the size of the next value in bytes, consuming its length prefix if it has one. */
    private int lengthOf(int type) {
        return switch (type) {
            case 'V' -> 0;
            case 't', 'b', 'B' -> 1;
            case 's', 'u' -> 2;
            case 'I', 'i', 'f' -> 4;
            case 'D' -> 5;
            case 'l', 'L', 'd', 'T' -> 8;
            case 'S', 'x', 'A', 'F' -> take(4);
            default -> throw Refusal.malformed("AMQPLAIN response has an unknown field type");
        };
    }

    /** A value that overflows an int becomes negative, which {@link #skip} rejects as a length. */
    private int take(int bytes) {
        int from = at;
        skip(bytes);
        int value = 0;
        for (int i = from; i < at; i++) {
            value = value << 8 | response[i] & 0xff;
        }
        return value;
    }

    /** Advances by {@code length} bytes and returns {@code length}. */
    private int skip(int length) {
        if (length < 0 || length > response.length - at) {
            throw Refusal.malformed("AMQPLAIN response is truncated");
        }
        at += length;
        return length;
    }
}
