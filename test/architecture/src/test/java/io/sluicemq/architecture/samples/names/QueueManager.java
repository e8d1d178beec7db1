package io.sluicemq.architecture.samples.names;

/** Has a forbidden name suffix. */
class QueueManager {
    interface QueueImpl {}

    static class Refused extends Exception {
        private static final long serialVersionUID = 1L;
    }
}
