package io.sluicemq.adminclient;

import org.jspecify.annotations.Nullable;

/** Thrown when the admin socket cannot be reached or does not respond. The message is one line for the user. */
public final class AdminSocketUnreachableException extends Exception {

    private static final long serialVersionUID = 1L;

    AdminSocketUnreachableException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
