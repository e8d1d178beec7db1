package io.sluicemq.interop.contract;

import io.sluicemq.harness.CoreClient;
import java.util.stream.Stream;

/** The clients under test, which are the columns of the support table. */
enum ContractClient {
    RABBITMQ("RabbitMQ Java, AMQP 0-9-1", new RabbitMqContractDriver()),
    QPID_JMS("Qpid JMS, AMQP 1.0", new QpidJmsContractDriver()),
    ARTEMIS("Artemis JMS, Core", new CoreContractDriver(CoreClient.ARTEMIS)),
    HORNETQ("HornetQ JMS, Core", new CoreContractDriver(CoreClient.HORNETQ)),
    QPID_0_8("Qpid JMS 0-x, AMQP 0-8", new LegacyQpidContractDriver("0-8")),
    QPID_0_9("Qpid JMS 0-x, AMQP 0-9", new LegacyQpidContractDriver("0-9")),
    QPID_0_9_1("Qpid JMS 0-x, AMQP 0-9-1", new LegacyQpidContractDriver("0-91")),
    QPID_0_10("Qpid JMS 0-x, AMQP 0-10", new LegacyQpidContractDriver("0-10")),
    ACTIVEMQ_6("ActiveMQ 6.3, OpenWire", new ActiveMqContractDriver(true)),
    ACTIVEMQ_5("ActiveMQ 5.19, OpenWire", new ActiveMqContractDriver(false)),
    STOMP("STOMP 1.2", new StompContractDriver());

    final String title;
    final ContractDriver driver;

    ContractClient(String title, ContractDriver driver) {
        this.title = title;
        this.driver = driver;
    }

    boolean supports(ContractFeature feature) {
        return whyUnsupported(feature) == null;
    }

    /** Returns null if the client supports the feature. */
    String whyUnsupported(ContractFeature feature) {
        if (feature == ContractFeature.XA && Stream.of(XaClient.values()).noneMatch(xa -> xa.name().equals(name()))) {
            return "The client has no XA on this protocol.";
        }
        return driver.unsupported().get(feature);
    }

    /** Whether the comma-separated system property {@code contract.clients} names this client, or is not set. */
    boolean isSelected() {
        String names = System.getProperty("contract.clients", "");
        return names.isEmpty() || Stream.of(names.split(",")).map(ContractClient::valueOf).toList().contains(this);
    }

    /** Whether selected clients are paired with this one even if it is not selected. */
    boolean isReference() {
        return this == RABBITMQ || this == QPID_JMS;
    }
}
