package io.sluicemq.api;

/** Selects the messages that a consumer receives. Immutable; called on any event loop. */
public interface MessageFilter {

    /** Tests a message. Never throws: values that cannot be compared do not match. */
    boolean matches(Message message);

    /** Returns the source text, used to display and compare filters. */
    String text();
}
