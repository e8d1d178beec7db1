package io.sluicemq.transport;

import java.io.IOException;
import java.net.UnknownHostException;
import java.nio.channels.UnresolvedAddressException;

/** Thrown when a port cannot be bound. The message is suitable for display to the operator. */
public final class ListenException extends IOException {

    private static final long serialVersionUID = 1L;

    ListenException(String address, Throwable cause) {
        super("cannot listen on " + address + ": " + reason(cause), cause);
    }

    private static String reason(Throwable cause) {
        if (cause instanceof UnresolvedAddressException || cause instanceof UnknownHostException) {
            return "unknown host name";
        }
        // Native transports prefix the message with the system call and errno.
        return String.valueOf(cause.getMessage()).replaceFirst("^\\w+\\(\\.\\.\\) failed with error\\(-?\\d+\\): ", "");
    }
}
