package io.sluicemq.interop.contract;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import io.sluicemq.interop.contract.ContractSession.AckMode;
import io.sluicemq.interop.contract.ContractSession.Receiver;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The RabbitMQ Java client. */
final class RabbitMqContractDriver implements ContractDriver {

    static Connection open(int port, String user, String password) throws IOException, TimeoutException {
        ConnectionFactory factory = new ConnectionFactory();
        factory.setHost("127.0.0.1");
        factory.setPort(port);
        factory.setUsername(user);
        factory.setPassword(password);
        factory.setAutomaticRecoveryEnabled(false);
        return factory.newConnection();
    }

    @Override
    public ContractConnection connect(Settings settings) throws Exception {
        Connection connection = open(settings.port(), settings.user(), settings.password());
        return new ContractConnection() {
            @Override
            ContractSession session(AckMode mode) throws IOException {
                Channel channel = connection.createChannel();
                channel.addShutdownListener(signal -> {
                    if (!signal.isInitiatedByApplication()) {
                        onError(signal);
                    }
                });
                return new RabbitMqContractSession(channel, mode, settings.confirmed());
            }

            @Override
            void disconnect() throws IOException {
                connection.close();
            }
        };
    }

    @Override
    public Map<ContractFeature, String> unsupported() {
        return Stream.of(
                ContractFeature.JMS_MESSAGES,
                ContractFeature.PREFETCH,
                ContractFeature.SELECTORS,
                ContractFeature.BROWSERS,
                ContractFeature.NO_LOCAL,
                ContractFeature.TEMPORARY_TOPICS)
                .collect(Collectors.toMap(feature -> feature,
                        _ -> "This is a JMS feature; the client is not a JMS client."));
    }

    @Override
    public void assertDisconnectedAsSlow(ContractConnection connection, Receiver receiver) throws Exception {
        assertThat(connection.awaitError()).hasMessageContaining("reply-code=506, reply-text=Consuming too slow.");
    }
}
