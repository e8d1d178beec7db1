package io.sluicemq.cli.http;

import io.sluicemq.base.option.SpellingSuggester;
import java.util.List;
import java.util.Objects;

/** Thrown when the broker rejects a request. The message is shown to the user. */
public final class RequestFailedException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private final int status;

    public RequestFailedException(int status, String reason) {
        super(reason, null, false, false);
        this.status = status;
    }

    /** Returns the HTTP status code. */
    public int status() {
        return status;
    }

    /** Returns a copy that also lists the valid words and suggests the one nearest to {@code word}. */
    public RequestFailedException withChoices(String word, List<String> valid) {
        return new RequestFailedException(status, getMessage() + ": expected one of " + String.join(", ", valid)
                + SpellingSuggester.suggest(word, valid).map(nearest -> ", did you mean " + nearest + "?").orElse(""));
    }

    @Override
    public String getMessage() {
        return Objects.requireNonNull(super.getMessage());
    }
}
