package io.sluicemq.server.embedded;

import io.sluicemq.api.admin.AddressView;
import java.time.Duration;
import java.util.List;

/**
 * A snapshot of an address's usage, its blocked producers and the consumers that could free capacity. The descriptions
 * of clients and limits are meant for people, and may change in any release.
 *
 * @param kind {@code queue}, {@code exchange}, {@code topic} or {@code virtual host}
 * @param usedBytes bytes stored or reserved
 * @param usedMessages messages stored or reserved
 * @param droppedMessages messages dropped by the address-full policy
 * @param refusedMessages publishes refused because the address was full
 * @param blockedProducers in the order in which they wait
 * @param queues the queues that hold messages of the address
 */
public record AddressState(
        String virtualHost, String address, String kind, long usedBytes, long usedMessages, long droppedMessages,
        long refusedMessages, List<BlockedProducer> blockedProducers, List<QueueState> queues) {

    public AddressState {
        blockedProducers = List.copyOf(blockedProducers);
        queues = List.copyOf(queues);
    }

    /**
     * A producer that is waiting for capacity.
     *
     * @param client the connection's name with its client ID and user
     * @param producer its name within the connection, such as {@code channel 1}
     * @param limit the limit that blocks it, such as {@code max-size-bytes 1000000}
     * @param blockedFor the time its oldest publish has been blocked
     */
    public record BlockedProducer(String client, String producer, String limit, Duration blockedFor) {}

    /**
     * A queue that holds messages of the address.
     *
     * @param unsettledMessages messages that are delivered but not acknowledged
     * @param paused whether an operator paused dispatch, so that no consumer can free capacity
     */
    public record QueueState(
            String name, long readyMessages, long unsettledMessages, boolean paused, List<ConsumerState> consumers) {

        public QueueState {
            consumers = List.copyOf(consumers);
        }
    }

    /**
     * A consumer that could free capacity.
     *
     * @param client the connection's name with its client ID and user
     * @param tag its name within the connection
     * @param slow whether it exceeds a {@linkplain SlowConsumerConfig slow-consumer threshold}
     */
    public record ConsumerState(String client, String tag, long unsettledMessages, boolean slow) {}

    static AddressState of(AddressView view) {
        return new AddressState(view.virtualHost(), view.address(), view.kind(), view.usedBytes(), view.usedMessages(),
                view.droppedMessages(), view.refusedMessages(),
                view.blockedProducers().stream().map(AddressState::producer).toList(),
                view.queues().stream().map(AddressState::queue).toList());
    }

    private static BlockedProducer producer(AddressView.BlockedProducer view) {
        return new BlockedProducer(
                view.client(), view.producer(), view.limit(), Duration.ofMillis(view.blockedMillis()));
    }

    private static QueueState queue(AddressView.QueueUsage view) {
        return new QueueState(view.name(), view.readyMessages(), view.unsettledMessages(), view.paused(),
                view.consumers().stream().map(AddressState::consumer).toList());
    }

    private static ConsumerState consumer(AddressView.ConsumerUsage view) {
        return new ConsumerState(view.client(), view.tag(), view.unsettledMessages(), view.isSlow());
    }
}
