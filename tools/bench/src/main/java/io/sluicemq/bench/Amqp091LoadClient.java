package io.sluicemq.bench;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.DefaultConsumer;
import com.rabbitmq.client.Envelope;
import com.rabbitmq.client.ShutdownSignalException;
import java.io.IOException;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Generates load with the RabbitMQ Java client. Callbacks run on library threads, serialized per channel. */
public final class Amqp091LoadClient implements LoadGeneratorClient {

    private static final BasicProperties TRANSIENT =
            new BasicProperties.Builder().deliveryMode(1).build();
    private static final BasicProperties PERSISTENT =
            new BasicProperties.Builder().deliveryMode(2).build();

    private final BenchmarkConfig plan;
    private final FirstFailureRecorder failure;
    private final BenchmarkConnectionFactory connector;
    private final BenchmarkTopology topology;
    private @Nullable Connection control;
    private @Nullable Connection forProducers;
    private @Nullable Connection forConsumers;
    private volatile boolean stopping;

    public Amqp091LoadClient(BenchmarkConfig plan, FirstFailureRecorder failure) throws BenchmarkException {
        this.plan = plan;
        this.failure = failure;
        this.connector = new BenchmarkConnectionFactory(plan, failure);
        this.topology = new BenchmarkTopology(plan);
    }

    @Override
    public void declare() throws BenchmarkException {
        control = connector.connect("control");
        topology.declare(control);
    }

    @Override
    public void delete() throws BenchmarkException {
        if (control != null) {
            topology.delete(control);
        }
    }

    @Override
    public Sender sender(int producer, @Nullable ConfirmWindow confirms, Runnable returned) throws BenchmarkException {
        if (forProducers == null || !plan.sharedConnections()) {
            forProducers = connector.connect(plan.sharedConnections() ? "producers" : "producer " + producer);
        }
        String exchange = topology.exchange();
        String[] routingKeys =
                IntStream.of(plan.targetsOf(producer)).mapToObj(topology::routingKey).toArray(String[]::new);
        BasicProperties properties = plan.persistent() ? PERSISTENT : TRANSIENT;
        boolean mandatory = plan.mandatory();
        try {
            Channel channel = channel(forProducers, "producer " + producer);
            if (confirms != null) {
                channel.confirmSelect();
                channel.addConfirmListener(
                        (tag, multiple) -> confirms.ack(tag, multiple, System.nanoTime()),
                        (tag, multiple) -> confirms.nack(tag, multiple, System.nanoTime()));
            }
            if (mandatory) {
                channel.addReturnListener(message -> returned.run());
            }
            return (target, body) -> channel.basicPublish(exchange, routingKeys[target], mandatory, properties, body);
        } catch (IOException | ShutdownSignalException e) {
            throw BenchmarkException.setUpFailed("producer " + producer, e);
        }
    }

    @Override
    public void receive(int consumer, Receiver subscriber) throws BenchmarkException {
        if (forConsumers == null || !plan.sharedConnections()) {
            forConsumers = connector.connect(plan.sharedConnections() ? "consumers" : "consumer " + consumer);
        }
        try {
            Channel channel = channel(forConsumers, "consumer " + consumer);
            if (plan.prefetch() > 0) {
                channel.basicQos(plan.prefetch());
            }
            int[] queues = plan.queuesOf(consumer, plan.consumers());
            for (int i = 0; i < queues.length; i++) {
                channel.basicConsume(
                        topology.queue(queues[i]), plan.ackEvery() == 0,
                        deliveryHandler(channel, consumer, i, subscriber));
            }
        } catch (IOException | ShutdownSignalException e) {
            throw BenchmarkException.setUpFailed("consumer " + consumer, e);
        }
    }

    private Channel channel(Connection connection, String owner) throws IOException, BenchmarkException {
        Channel channel = connection.createChannel();
        if (channel == null) {
            throw new BenchmarkException("channel limit reached on the connection of " + owner);
        }
        channel.addShutdownListener(signal -> {
            if (!stopping && !signal.isHardError() && !signal.isInitiatedByApplication()) {
                failure.report("the broker closed the channel of " + owner + ": " + FirstFailureRecorder.reason(signal),
                        signal);
            }
        });
        return channel;
    }

    @Override
    public void beginShutdown() {
        stopping = true;
        connector.beginShutdown();
    }

    @Override
    public long blockedEvents() {
        return connector.blockedEvents();
    }

    @Override
    public int blockedNow() {
        return connector.blockedNow();
    }

    @Override
    public void close() {
        stopping = true;
        connector.close();
    }

    private DefaultConsumer deliveryHandler(Channel channel, int consumer, int queue, Receiver subscriber) {
        return new DefaultConsumer(channel) {
            @Override
            public void handleDelivery(String tag, Envelope envelope, BasicProperties properties, byte[] body)
                    throws IOException {
                if (subscriber.onDelivery(queue, body)) {
                    getChannel().basicAck(envelope.getDeliveryTag(), true);
                }
            }

            @Override
            public void handleCancel(String tag) {
                if (!stopping) {
                    failure.report("the broker cancelled consumer " + consumer + ": queue deleted", null);
                }
            }
        };
    }
}
