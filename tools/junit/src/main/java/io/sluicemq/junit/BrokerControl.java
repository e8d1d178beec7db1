package io.sluicemq.junit;

/** Configures, starts and queries one broker. Requests and responses are text, so that they can cross processes. */
interface BrokerControl {

    /** The names of the options and queries match the methods of {@link TestBrokerOptions} and {@link TestBroker}. */
    enum Request {
        CONFIG,
        PORT,
        HTTP_PORT,
        DATA,
        VIRTUAL_HOSTS,
        USER,
        ROLE,
        START,
        AMQP_URI,
        HTTP_URI,
        COUNTERS,
        DESCRIBE_COUNTERS
    }

    /** Returns the response, which is empty for an option. Throws a runtime exception if the request fails. */
    String call(Request request, String... arguments);

    /** Stops the broker, if it has started, and waits until it has released its ports and data directory. */
    void stop();
}
