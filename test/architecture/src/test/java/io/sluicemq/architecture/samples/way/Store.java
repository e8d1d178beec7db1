package io.sluicemq.architecture.samples.way;

/** Has a method that only {@link Entry} may call. */
final class Store {

    void add(String item) {
        item.length();
    }
}
