package io.sluicemq.broker.routing;

/** A named queue stub, compared by identity. */
final class TestQueue {

    private final String name;

    TestQueue(String name) {
        this.name = name;
    }

    String name() {
        return name;
    }

    @Override
    public String toString() {
        return name;
    }
}
