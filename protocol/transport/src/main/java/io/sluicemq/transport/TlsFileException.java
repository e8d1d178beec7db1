package io.sluicemq.transport;

import org.jspecify.annotations.Nullable;

/** Thrown when a certificate or key file is unreadable or invalid. The message does not name the file. */
public final class TlsFileException extends Exception {

    private static final long serialVersionUID = 1L;

    /** The role of the file. */
    public enum Part {
        CERTIFICATE,
        KEY,
        CLIENT_CA
    }

    private final Part part;

    TlsFileException(Part part, String message, @Nullable Throwable cause) {
        super(message, cause);
        this.part = part;
    }

    public Part part() {
        return part;
    }
}
