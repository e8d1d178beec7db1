package io.sluicemq.architecture.samples.way;

/** Shares a name prefix with {@link AllowedCaller} but is not an allowed caller. */
final class AllowedCallerLookalike {

    void call(RestrictedTarget store) {
        store.add("a call");
    }
}
