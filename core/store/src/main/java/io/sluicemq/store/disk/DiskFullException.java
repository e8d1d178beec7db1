package io.sluicemq.store.disk;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Thrown when the disk is full or the user's quota is exceeded. */
public final class DiskFullException extends IOException {

    private static final long serialVersionUID = 1L;

    public DiskFullException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
