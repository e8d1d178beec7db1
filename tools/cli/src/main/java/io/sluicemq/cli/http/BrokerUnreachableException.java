package io.sluicemq.cli.http;

import java.util.List;

/** Thrown when the broker cannot be reached or does not respond. */
public final class BrokerUnreachableException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private final transient List<String> hints;

    public BrokerUnreachableException(String message, List<String> hints) {
        super(message, null, false, false);
        this.hints = List.copyOf(hints);
    }

    /** Returns troubleshooting hints, one per line. */
    public List<String> hints() {
        return hints;
    }
}
