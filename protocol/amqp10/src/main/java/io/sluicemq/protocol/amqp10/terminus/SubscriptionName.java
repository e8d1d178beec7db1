package io.sluicemq.protocol.amqp10.terminus;

/**
 * Builds subscription queue names of the form {@code kind:container:name}. Colons and percent signs are percent-encoded
 * to keep names unique. Global subscriptions omit the container ID.
 */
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

    /** @param container null for a global subscription */
    static String durable(String container, String name) {
        return queue("subscription", container, name);
    }

    /** @param container null for a global subscription */
    static String sharedVolatile(String container, String name) {
        return queue("shared-subscription", container, name);
    }

    /** Returns the queue name of a non-durable subscription that can be resumed by link name. */
    static String resumable(String container, String linkName) {
        return queue("link", container, linkName);
    }

    private static String queue(String kind, String container, String name) {
        return container == null
                ? "global-" + kind + ":" + escaped(name)
                : kind + ":" + escaped(container) + ":" + escaped(name);
    }

    private static String escaped(String text) {
        return text.replace("%", "%25").replace(":", "%3A");
    }
}
