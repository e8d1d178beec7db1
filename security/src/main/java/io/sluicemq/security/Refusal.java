package io.sluicemq.security;

/** Thrown when a login fails. The message is intended for the log and contains no secrets. */
final class Refusal extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private final String user;
    private final boolean judged;

    /** {@code user} is the claimed name, or null if the peer sent none. */
    Refusal(String user, String reason) {
        this(user, reason, true);
    }

    private Refusal(String user, String reason, boolean judged) {
        super(reason, null, false, false);
        this.user = user;
        this.judged = judged;
    }

    /** Rejects a login because of throttling or overload, regardless of its credentials. */
    static Refusal unjudged(String user, String reason) {
        return new Refusal(user, reason, false);
    }

    /** Returns whether the failure counts towards login throttling. */
    boolean isJudged() {
        return judged;
    }

    static Refusal malformed(String reason) {
        return new Refusal(null, reason);
    }

    String user() {
        return user;
    }
}
