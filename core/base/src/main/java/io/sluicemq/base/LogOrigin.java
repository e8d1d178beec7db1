package io.sluicemq.base;

/**
 * The client that has caused a log line. A backend that must drop lines uses it to drop those of the largest client first.
 *
 * @param user empty if the broker itself or an unknown user has caused the line
 * @param host the client's address without its port; empty if it is unknown
 */
public record LogOrigin(String user, String host) {
    public static final LogOrigin NONE = new LogOrigin("", "");

    private static final ScopedValue<LogOrigin> CURRENT = ScopedValue.newInstance();

    /** @param address a host and a port */
    public static LogOrigin of(String user, String address) {
        return new LogOrigin(user, address.substring(0, Math.max(0, address.lastIndexOf(':'))));
    }

    /** Returns the origin of the line that this thread is logging. */
    public static LogOrigin current() {
        return CURRENT.orElse(NONE);
    }

    /** Attributes the lines of an action to this origin. */
    public void run(Runnable logging) {
        ScopedValue.where(CURRENT, this).run(logging);
    }
}
