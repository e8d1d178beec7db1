package io.sluicemq.metadata.config.declaration;

import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.selector.InvalidSelectorException;
import io.sluicemq.selector.SelectorCompiler;
import org.jspecify.annotations.Nullable;

/** Compiles selectors for the broker, the protocols and the configuration. */
public final class SelectorFilters {

    private SelectorFilters() {}

    /** Returns null if every message matches; throws {@link IllegalArgumentException} if the selector is invalid. */
    public static @Nullable MessageFilter parse(String text) {
        try {
            return SelectorCompiler.checkComplexity(SelectorCompiler.parse(text));
        } catch (InvalidSelectorException e) {
            throw new IllegalArgumentException(e.getMessage(), e);
        }
    }
}
