package io.sluicemq.cli.bench;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ShutdownSignalException;
import java.io.IOException;
import java.util.concurrent.ThreadLocalRandom;

/** Declares and deletes the uniquely named exchange and queues of one benchmark. Not thread-safe. */
final class Topology {

    private final BenchPlan plan;
    private final String prefix = String.format("sluicemq-bench-%08x", ThreadLocalRandom.current().nextInt());
    private boolean exchangeDeclared;
    private int queuesDeclared;

    Topology(BenchPlan plan) {
        this.plan = plan;
    }

    String exchange() {
        return plan.exchangeKind() == ExchangeKind.DIRECT ? "" : prefix;
    }

    String queue(int index) {
        return prefix + "-" + index;
    }

    String routingKey(int queue) {
        return plan.exchangeKind() == ExchangeKind.DIRECT ? queue(queue) : prefix + ".news";
    }

    void declare(Connection connection) throws BenchFailure {
        try {
            Channel channel = connection.createChannel();
            if (plan.exchangeKind() != ExchangeKind.DIRECT) {
                String type = plan.exchangeKind() == ExchangeKind.FANOUT ? "fanout" : "topic";
                channel.exchangeDeclare(exchange(), type, plan.durable(), false, null);
                exchangeDeclared = true;
            }
            for (int i = 0; i < plan.queues(); i++) {
                // Transient queues are auto-delete so that a killed run leaves nothing behind.
                channel.queueDeclare(queue(i), plan.durable(), false, !plan.durable(), plan.queueArguments());
                queuesDeclared = i + 1;
                if (exchangeDeclared) {
                    channel.queueBind(queue(i), exchange(), routingKey(i));
                }
            }
            channel.abort();
        } catch (IOException | ShutdownSignalException e) {
            throw new BenchFailure("cannot declare the benchmark queues: " + FirstFailure.reason(e), e);
        }
    }

    void delete(Connection connection) throws BenchFailure {
        try {
            Channel channel = connection.createChannel();
            while (queuesDeclared > 0) {
                channel.queueDelete(queue(queuesDeclared - 1));
                queuesDeclared--;
            }
            if (exchangeDeclared) {
                channel.exchangeDelete(exchange());
                exchangeDeclared = false;
            }
            channel.abort();
        } catch (IOException | ShutdownSignalException e) {
            throw new BenchFailure("cannot delete queues " + prefix + "-*: " + FirstFailure.reason(e), e);
        }
    }
}
