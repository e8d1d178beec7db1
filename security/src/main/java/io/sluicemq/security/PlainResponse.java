package io.sluicemq.security;

/** Parses a SASL PLAIN response (RFC 4616 §2): {@code [authzid] NUL authcid NUL passwd}. */
final class PlainResponse {

    private PlainResponse() {}

    /** Throws {@link Refusal} if the response is malformed or its authzid names another user. */
    static Credentials read(byte[] response) {
        int first = indexOfNul(response, 0);
        int second = first < 0 ? -1 : indexOfNul(response, first + 1);
        if (second < 0) {
            throw Refusal.malformed("SASL PLAIN response has fewer than two NUL separators");
        }
        int passwordAt = second + 1;
        if (indexOfNul(response, passwordAt) >= 0) {
            throw Refusal.malformed("SASL PLAIN response has more than two NUL separators");
        }
        String actsAs = Credentials.text(response, 0, first);
        String name = Credentials.text(response, first + 1, second - first - 1);
        if (!actsAs.isEmpty() && !actsAs.equals(name)) {
            throw Refusal.malformed("authorization identity differs from the user name");
        }
        return new Credentials(name, response, passwordAt, response.length - passwordAt);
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
