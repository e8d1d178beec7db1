package io.sluicemq.interop.contract;

import java.util.Map;

/** A persistent text message. The correlation ID and the reply destination may be null. */
record ContractMessage(
        String text,
        Map<String, Object> properties,
        String correlationId,
        ContractDestination replyTo,
        boolean redelivered) {

    static ContractMessage of(String text, Map<String, Object> properties) {
        return new ContractMessage(text, properties, null, null, false);
    }

    static ContractMessage correlated(String text, String correlationId, ContractDestination replyTo) {
        return new ContractMessage(text, Map.of(), correlationId, replyTo, false);
    }
}
