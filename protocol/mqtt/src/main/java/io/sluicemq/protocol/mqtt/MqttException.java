package io.sluicemq.protocol.mqtt;

/** Input that ends the connection, with its {@link ReasonCode}. */
final class MqttException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    final int reason;

    MqttException(int reason, String message) {
        super(message, null, false, false);
        this.reason = reason;
    }

    static void require(boolean condition, int reason, String message) {
        if (!condition) {
            throw new MqttException(reason, message);
        }
    }
}
