package io.sluicemq.simulation.link;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.simulation.SimulatedMessageFormat;

/** A selector such as {@code (0) OR (2)}, which matches the message IDs with one of these remainders. */
record RemainderSelector(String text) implements MessageFilter {

    static final int MODULUS = 3;

    private static final int MAX_LENGTH = 1000;

    RemainderSelector {
        if (text.length() > MAX_LENGTH) {
            throw new IllegalArgumentException("the selector is too long");
        }
    }

    boolean matchesId(long id) {
        return text.contains(Long.toString(id % MODULUS));
    }

    @Override
    public boolean matches(Message message) {
        return matchesId(SimulatedMessageFormat.id(message));
    }
}
