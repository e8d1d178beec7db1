package io.sluicemq.architecture.samples.way;

/** Shares a name prefix with {@link Entry} but is not an allowed caller. */
final class EntryFee {

    void call(Store store) {
        store.add("a call");
    }
}
