package io.sluicemq.security;

/**
 * Parses a SASL AMQPLAIN response: a field table (AMQP 0-9-1 §4.2.5.5) without its length prefix that contains the long
 * strings {@code LOGIN} and {@code PASSWORD}.
 */
final class AmqplainResponseParser {

    private final byte[] response;
    private int offset;

    private AmqplainResponseParser(byte[] response) {
        this.response = response;
    }

    /** Parses a response, or throws {@link AuthenticationException} if it is malformed. */
    static Credentials read(byte[] response) {
        return new AmqplainResponseParser(response).credentials();
    }

    private Credentials credentials() {
        String name = null;
        int passwordOffset = -1;
        int passwordLength = 0;
        while (offset < response.length) {
            int keyLength = readUnsigned(1);
            String key = Credentials.text(response, offset, skip(keyLength));
            int type = readUnsigned(1);
            boolean login = key.equals("LOGIN");
            boolean password = key.equals("PASSWORD");
            if (!login && !password) {
                skip(lengthOf(type));
                continue;
            }
            if (type != 'S' || (login ? name != null : passwordOffset >= 0)) {
                throw AuthenticationException
                        .malformed("AMQPLAIN LOGIN and PASSWORD must each be a single long string");
            }
            int length = lengthOf(type);
            if (login) {
                name = Credentials.text(response, offset, skip(length));
            } else {
                passwordOffset = offset;
                passwordLength = skip(length);
            }
        }
        if (name == null || passwordOffset < 0) {
            throw AuthenticationException.malformed("AMQPLAIN response is missing LOGIN or PASSWORD");
        }
        return new Credentials(name, response, passwordOffset, passwordLength);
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
            case 'S', 'x', 'A', 'F' -> readUnsigned(4);
            default -> throw AuthenticationException.malformed("AMQPLAIN response has an unknown field type");
        };
    }

    /** A value that overflows an int becomes negative, which {@link #skip} rejects as a length. */
    private int readUnsigned(int bytes) {
        int from = offset;
        skip(bytes);
        int value = 0;
        for (int i = from; i < offset; i++) {
            value = value << 8 | response[i] & 0xff;
        }
        return value;
    }

    /** Advances by {@code length} bytes and returns {@code length}. */
    private int skip(int length) {
        if (length < 0 || length > response.length - offset) {
            throw AuthenticationException.malformed("AMQPLAIN response is truncated");
        }
        offset += length;
        return length;
    }
}
