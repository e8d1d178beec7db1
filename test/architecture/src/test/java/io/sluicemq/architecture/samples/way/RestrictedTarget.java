package io.sluicemq.architecture.samples.way;

/** Has a method that only {@link AllowedCaller} may call. */
final class RestrictedTarget {

    void add(String item) {
        item.length();
    }
}
