package io.sluicemq.architecture.samples.way;

/** The allowed caller, including its nested classes and lambdas. */
final class Entry {

    final class Part {
        Runnable later(Store store) {
            return () -> store.add("by the way in");
        }
    }
}
