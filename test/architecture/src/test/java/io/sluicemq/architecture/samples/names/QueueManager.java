package io.sluicemq.architecture.samples.names;

/** Has a forbidden name suffix. */
class QueueManager {
    interface QueueImpl {}
}
