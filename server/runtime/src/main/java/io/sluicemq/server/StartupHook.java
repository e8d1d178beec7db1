package io.sluicemq.server;

import io.sluicemq.api.admin.VirtualHostMetadata;
import io.sluicemq.api.users.UserDirectory;
import java.io.IOException;
import java.util.List;

/** Provisions a single broker after its recovery, before it opens any port or the admin socket. */
public interface StartupHook {

    /** The HTTP API, with the rights of an administrator. */
    interface Api {

        /** @param path percent-encoded, without a query */
        Reply request(String method, String path, byte[] json) throws IOException;
    }

    /** The status and the body of a response. */
    record Reply(int status, String body) {}

    /** Thrown if the hook's input is invalid. The process exits as it does for an invalid configuration. */
    final class InvalidInputException extends RuntimeException {

        private static final long serialVersionUID = 1L;

        public InvalidInputException(String message) {
            super(message);
        }
    }

    /** Runs on the starting thread. If it throws, the broker does not start. */
    void provision(UserDirectory users, Api api) throws IOException;

    /** Returns the attributes of each virtual host that is created without them, also after the start. */
    VirtualHostMetadata newVirtualHost();

    /** Returns the lines that follow the ready line on standard output. */
    List<String> readyLines();
}
