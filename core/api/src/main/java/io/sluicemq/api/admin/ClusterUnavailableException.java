package io.sluicemq.api.admin;

import org.jspecify.annotations.Nullable;

/** The cluster has no leader, or lost it during an operation, which may or may not have taken effect. */
public final class ClusterUnavailableException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    public ClusterUnavailableException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
