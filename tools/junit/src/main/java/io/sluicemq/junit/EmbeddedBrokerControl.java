package io.sluicemq.junit;

import io.sluicemq.server.embedded.BrokerStatistics;
import io.sluicemq.server.embedded.SluiceMQ;
import io.sluicemq.server.embedded.SluiceMQBuilder;
import io.sluicemq.server.embedded.SluiceMQBuilder.Role;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Runs the broker in this JVM. This is the only class of the package that needs Java 25. */
final class EmbeddedBrokerControl implements BrokerControl {

    final SluiceMQBuilder builder = SluiceMQ.builder().port(0);
    private volatile @Nullable SluiceMQ broker;

    SluiceMQ broker() {
        return Objects.requireNonNull(broker, "the broker has not started");
    }

    @Override
    public String call(Request request, String... arguments) {
        switch (request) {
            case CONFIG -> builder.config(Path.of(arguments[0]));
            case PORT -> builder.port(Integer.parseInt(arguments[0]));
            case HTTP_PORT -> builder.httpPort(Integer.parseInt(arguments[0]));
            case DATA -> builder.data(Path.of(arguments[0]));
            case VIRTUAL_HOSTS -> builder.virtualHosts(arguments);
            case USER -> builder.user(arguments[0], arguments[1]);
            case ROLE -> builder.role(arguments[0], Role.valueOf(arguments[1].toUpperCase(Locale.ROOT)));
            case START -> broker = builder.start();
            case AMQP_URI -> {
                return arguments.length == 0
                        ? broker().amqpUri()
                        : broker().amqpUri(arguments[0], arguments[1], arguments[2]);
            }
            case HTTP_URI -> {
                return broker().httpUri().orElse("");
            }
            case COUNTERS -> {
                BrokerStatistics all = broker().counters();
                return all.connections() + " " + all.queues() + " " + all.consumers() + " " + all.readyMessages() + " "
                        + all.unsettledMessages() + " " + all.published();
            }
            case DESCRIBE_COUNTERS -> {
                return broker().counters().toString();
            }
        }
        return "";
    }

    @Override
    public void stop() {
        if (broker != null) {
            broker.stop();
        }
    }
}
