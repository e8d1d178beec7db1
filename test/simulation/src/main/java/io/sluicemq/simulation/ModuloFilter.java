package io.sluicemq.simulation;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;

/** Matches message ids with the given remainder. */
record ModuloFilter(int remainder) implements MessageFilter {

    static final int MODULUS = 3;

    boolean wants(long id) {
        return id % MODULUS == remainder;
    }

    @Override
    public boolean matches(Message message) {
        return wants(SimulatedMessageFormat.id(message));
    }

    @Override
    public String text() {
        return "id % " + MODULUS + " = " + remainder;
    }
}
