package io.sluicemq.protocol.amqp10.terminus;

import java.util.function.Predicate;

/**
 * A fully qualified queue name, as in Artemis. {@code orders::orders} is the queue {@code orders};
 * {@code news::archive} is the queue {@code archive}, which subscribes to the topic or exchange {@code news}.
 */
record QualifiedQueueName(String address, String queue, boolean multicast) {

    private static final String SEPARATOR = "::";

    /** Returns null if the address is not qualified, or if a destination with the literal name exists. */
    static QualifiedQueueName parse(LinkAddress address, Predicate<String> exists) {
        String text = switch (address) {
            case LinkAddress.Name name -> name.name();
            case LinkAddress.Queue queue when queue.create() -> queue.name();
            case LinkAddress.Topic topic when !topic.exchangeOnly() -> topic.name();
            default -> "";
        };
        int at = text.indexOf(SEPARATOR);
        if (at <= 0 || text.endsWith(SEPARATOR) || exists.test(text)) {
            return null;
        }
        String prefix = text.substring(0, at);
        String queue = text.substring(at + SEPARATOR.length());
        return new QualifiedQueueName(prefix, queue, address instanceof LinkAddress.Topic || !prefix.equals(queue));
    }
}
