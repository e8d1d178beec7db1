package io.sluicemq.security;

/** Parses a SASL PLAIN response (RFC 4616 §2): {@code [authzid] NUL authcid NUL passwd}. */
final class SaslPlainResponseParser {

    private SaslPlainResponseParser() {}

    /** Throws {@link AuthenticationException} if the response is malformed or its authzid names another user. */
    static Credentials read(byte[] response) {
        int first = indexOfNul(response, 0);
        int second = first < 0 ? -1 : indexOfNul(response, first + 1);
        if (second < 0) {
            throw AuthenticationException.malformed("SASL PLAIN response has fewer than two NUL separators");
        }
        int passwordOffset = second + 1;
        if (indexOfNul(response, passwordOffset) >= 0) {
            throw AuthenticationException.malformed("SASL PLAIN response has more than two NUL separators");
        }
        String authzid = Credentials.text(response, 0, first);
        String name = Credentials.text(response, first + 1, second - first - 1);
        if (!authzid.isEmpty() && !authzid.equals(name)) {
            throw AuthenticationException.malformed("authorization identity differs from the user name");
        }
        return new Credentials(name, response, passwordOffset, response.length - passwordOffset);
    }

    private static int indexOfNul(byte[] bytes, int from) {
        for (int i = from; i < bytes.length; i++) {
            if (bytes[i] == 0) {
                return i;
            }
        }
        return -1;
    }
}
