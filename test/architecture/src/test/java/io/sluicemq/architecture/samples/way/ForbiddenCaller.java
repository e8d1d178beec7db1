package io.sluicemq.architecture.samples.way;

import java.util.function.Consumer;

/** Calls the restricted method directly, from a lambda and through a method reference. */
final class ForbiddenCaller {

    void call(RestrictedTarget store) {
        store.add("a call");
    }

    Runnable later(RestrictedTarget store) {
        return () -> store.add("later");
    }

    Consumer<String> reference(RestrictedTarget store) {
        return store::add;
    }
}
