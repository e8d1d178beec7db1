package io.sluicemq.interop.security;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.interop.contract.CoreClient;
import jakarta.jms.BytesMessage;
import jakarta.jms.Connection;
import jakarta.jms.JMSException;
import jakarta.jms.JMSSecurityException;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import java.nio.file.Path;
import java.util.Map;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("full")
@Timeout(60)
class LargeUploadPermissionTest {

    /** The body is larger than the journal, so an attempt to store it would end in another error. */
    @ParameterizedTest
    @ValueSource(strings = {"Core", "OpenWire", "AMQP 1.0"})
    void shouldDenyALargeMessageWithoutStoringItsBody(String protocol, @TempDir Path directory) throws Exception {
        try (SecuredBroker secured = new SecuredBroker(directory, "storage: {segment-size: 1MiB, max-size: 6MiB}")) {
            secured.grant("q other", "other", "");
            int port = secured.broker.amqpPort();
            try (Connection connection = switch (protocol) {
                case "Core" -> CoreClient.ARTEMIS.connect(port, SecuredBroker.ANN, SecuredBroker.PASSWORD, Map.of());
                case "OpenWire" -> new ActiveMQConnectionFactory("tcp://127.0.0.1:" + port)
                        .createConnection(SecuredBroker.ANN, SecuredBroker.PASSWORD);
                default -> secured.jms(SecuredBroker.ANN, SecuredBroker.PASSWORD, "");
            }) {
                Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
                MessageProducer anonymous = session.createProducer(null);
                BytesMessage large = session.createBytesMessage();
                large.writeBytes(new byte[10 << 20]);

                assertThatThrownBy(() -> anonymous.send(session.createQueue("q"), large))
                        .isInstanceOf(protocol.equals("Core") ? JMSException.class : JMSSecurityException.class)
                        .hasMessageContaining("write access to queue 'q'");

                anonymous.send(session.createQueue("other"), session.createTextMessage("x".repeat(200_000)));
            }
        }
    }
}
