package io.sluicemq.selector;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;

/**
 * A parsed selector. Equality is based on the source text.
 *
 * @param passes how often an evaluation may examine each byte of a message's header
 * @param cacheSize see {@link SelectorInput}
 */
record CompiledSelector(String text, SelectorExpression condition, long passes, int cacheSize, boolean convertsText)
        implements MessageFilter {

    @Override
    public boolean matches(Message message) {
        return Boolean.TRUE.equals(condition.evaluate(new SelectorInput(message, cacheSize, convertsText)));
    }

    @Override
    public long cost(Message message) {
        return text.length() + passes * message.header().length;
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof CompiledSelector that && text.equals(that.text);
    }

    @Override
    public int hashCode() {
        return text.hashCode();
    }

    @Override
    public String toString() {
        return text;
    }
}
