package io.sluicemq.cli.http;

import io.sluicemq.base.FileErrorFormatter;
import java.io.IOException;
import java.nio.file.Path;

/** Thrown when the broker URL, credentials or context file are invalid. */
public final class InvalidClientConfigException extends Exception {

    private static final long serialVersionUID = 1L;

    InvalidClientConfigException(String message) {
        super(message, null, false, false);
    }

    static InvalidClientConfigException unreadable(Path file, IOException failure) {
        return new InvalidClientConfigException("cannot read " + file + ": " + FileErrorFormatter.describe(failure));
    }
}
