package io.sluicemq.broker.routing;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import java.util.HexFormat;
import java.util.Map;

/**
 * Defines the header and the queues of an {@code x-delayed-message} exchange. Its messages are scheduled in a <i>delay
 * queue</i> and expire when they are due, and dead-lettering then routes them. Those for a full queue wait in an
 * <i>overdue queue</i>. So do those whose copies must wait for a shared limit, which are routed when they leave it.
 */
public final class DelayedExchange {

    private static final String TTL = "x-message-ttl";
    private static final String EXCHANGE = "x-dead-letter-exchange";
    private static final String STRATEGY = "x-dead-letter-strategy";
    private static final String AT_LEAST_ONCE = "at-least-once";

    private DelayedExchange() {}

    /**
     * Returns the delay that a message asks for, or 0. As in RabbitMQ's plugin, a value that is not a number of
     * milliseconds below 2^32 means no delay.
     */
    public static long delayMillis(Message message) {
        long millis = switch (message.format().delayHeader(message)) {
            case Number number -> number.longValue();
            case CharSequence text when text.toString().matches("[0-9]{1,10}") -> Long.parseLong(text.toString());
            case null, default -> 0;
        };
        return millis >>> Integer.SIZE == 0 ? millis : 0;
    }

    /** Schedules a message whose targets are all delay queues. */
    public static void schedule(Message message, long nowMillis) {
        message.delay(nowMillis, delayMillis(message));
    }

    public static String delayQueueName(String exchange) {
        return QueueKind.DELAY.reservedName() + exchange;
    }

    /** The inverse of {@link #delayQueue}. */
    public static String exchangeOf(QueueSpec delayQueue) {
        return delayQueue.name().substring(QueueKind.DELAY.reservedName().length());
    }

    public static QueueSpec delayQueue(String exchange) {
        return new QueueSpec(delayQueueName(exchange), true, false, false,
                Map.of(TTL, 0, EXCHANGE, exchange, STRATEGY, AT_LEAST_ONCE), QueueKind.DELAY);
    }

    /** The suffix has a fixed length, so no two targets have the same name. Exchanges that collide share the queue. */
    public static String overdueQueueName(String delayQueue, String target) {
        return QueueKind.OVERDUE.reservedName() + target + "." + HexFormat.of().toHexDigits(delayQueue.hashCode());
    }

    /**
     * The suffix differs from that of every target. Accounts that collide share the queue.
     *
     * @param account the name of the exchange or topic that the messages count against; empty if there is none
     */
    public static String limitQueueName(String exchange, String account) {
        return QueueKind.OVERDUE.reservedName() + exchange + "." + HexFormat.of().toHexDigits(account.hashCode())
                + ".limit";
    }

    /** Returns the overdue queue of the messages that wait for the limit of an account or of the virtual host. */
    public static QueueSpec limitQueue(String exchange, String account) {
        return new QueueSpec(limitQueueName(exchange, account), true, false, false, delayQueue(exchange).arguments(),
                QueueKind.OVERDUE);
    }

    /** @param durable whether the target survives a restart */
    public static QueueSpec overdueQueue(String delayQueue, String target, boolean durable) {
        return new QueueSpec(overdueQueueName(delayQueue, target), durable, false, false,
                Map.of(TTL, 0, EXCHANGE, "", "x-dead-letter-routing-key", target, STRATEGY, AT_LEAST_ONCE),
                QueueKind.OVERDUE);
    }
}
