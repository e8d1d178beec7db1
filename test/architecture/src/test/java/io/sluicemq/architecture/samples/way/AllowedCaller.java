package io.sluicemq.architecture.samples.way;

/** The allowed caller, including its nested classes and lambdas. */
final class AllowedCaller {

    final class Part {
        Runnable later(RestrictedTarget store) {
            return () -> store.add("by the way in");
        }
    }
}
