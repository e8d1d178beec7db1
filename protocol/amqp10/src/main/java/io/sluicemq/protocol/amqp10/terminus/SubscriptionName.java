package io.sluicemq.protocol.amqp10.terminus;

/** Parses the link names of shared subscriptions. */
final class SubscriptionName {

    /** Separates the subscription name from the link suffix: {@code name|2}, {@code name|global}. */
    private static final char DELIMITER = '|';

    private SubscriptionName() {}

    /** Extracts a shared subscription's name from a link name. */
    static String ofShared(String linkName) {
        int delimiter = linkName.lastIndexOf(DELIMITER);
        return delimiter < 0 ? linkName : linkName.substring(0, delimiter);
    }

    static boolean isGlobal(String linkName) {
        int delimiter = linkName.lastIndexOf(DELIMITER);
        return delimiter >= 0 && linkName.startsWith("global", delimiter + 1);
    }
}
