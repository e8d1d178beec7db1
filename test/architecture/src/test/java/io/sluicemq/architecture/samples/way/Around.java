package io.sluicemq.architecture.samples.way;

import java.util.function.Consumer;

/** Calls the restricted method directly, from a lambda and through a method reference. */
final class Around {

    void call(Store store) {
        store.add("a call");
    }

    Runnable later(Store store) {
        return () -> store.add("later");
    }

    Consumer<String> reference(Store store) {
        return store::add;
    }
}
