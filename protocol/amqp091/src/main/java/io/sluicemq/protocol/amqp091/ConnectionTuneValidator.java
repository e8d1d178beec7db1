package io.sluicemq.protocol.amqp091;

/** Validates the limits that a client requests in connection.tune-ok. */
final class ConnectionTuneValidator {

    private ConnectionTuneValidator() {}

    /** Returns the error text, or null if the value is acceptable. The value 0 accepts the broker's offer. */
    static String validate(String name, long value, long min, long max) {
        if (value != 0 && value < min) {
            return "negotiated " + name + " = " + value + " is lower than the minimum allowed value (" + min + ")";
        }
        if (value > max) {
            return "negotiated " + name + " = " + value + " is higher than the maximum allowed value (" + max + ")";
        }
        return null;
    }
}
