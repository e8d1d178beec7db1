package io.sluicemq.api.topology;

/** The names at which the broker accepts management requests and publishes events, as its peers do. */
public final class ServiceNames {

    public static final String STATISTICS_PREFIX = "ActiveMQ.Statistics.";
    public static final String SCHEDULER = "ActiveMQ.Scheduler.Management";
    public static final String ADVISORY_PREFIX = "ActiveMQ.Advisory.";
    public static final String NOTIFICATIONS = "activemq.notifications";
    /** The exchange of the events in RabbitMQ's format. */
    public static final String EVENT_EXCHANGE = "amq.rabbitmq.event";
    /** The exchange whose keys are the event topics. It keeps events apart from the topics that clients write to. */
    public static final String EVENT_TOPIC_EXCHANGE = "amq.event.topic";
    /** The internal queue of MQTT's retained messages. */
    public static final String RETAINED_QUEUE = "amq.retained";

    private ServiceNames() {}

    /** Returns whether a message to this address is a management request. */
    public static boolean acceptsRequests(String address) {
        return address.equals("activemq.management") || address.equals("hornetq.management")
                || address.equals(SCHEDULER) || address.startsWith(STATISTICS_PREFIX);
    }

    public static boolean isEventTopic(String name) {
        return name.startsWith(ADVISORY_PREFIX) || name.equals(NOTIFICATIONS);
    }

    public static boolean isEventExchange(String name) {
        return name.equals(EVENT_EXCHANGE) || name.equals(EVENT_TOPIC_EXCHANGE);
    }
}
