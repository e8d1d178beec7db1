package io.sluicemq.crash;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;

/**
 * Publishes with confirms to queues and a fanout exchange. Most messages are persistent; some are mandatory or
 * unroutable. Confirms and returns are recorded on the connection's thread.
 */
final class ConfirmingProducer implements CrashLoadClient {

    private static final long PAUSE_NANOS = 500_000;

    private final int producer;
    private final int backlogLimit;
    private final DurabilityChecker ledger;
    private final CrashReport findings;
    private long sequence;

    /** @param backlogLimit the target queue length above which the producer pauses */
    ConfirmingProducer(int producer, int backlogLimit, DurabilityChecker ledger, CrashReport findings) {
        this.producer = producer;
        this.backlogLimit = backlogLimit;
        this.ledger = ledger;
        this.findings = findings;
    }

    @Override
    public void run(Connection connection, Random random) throws IOException {
        Channel channel = connection.createChannel();
        channel.confirmSelect();
        NavigableMap<Long, TrackedPublish> unconfirmed = new ConcurrentSkipListMap<>();
        Map<Long, TrackedPublish> toNowhere = new ConcurrentHashMap<>();
        Set<Long> returned = ConcurrentHashMap.newKeySet();
        channel.addReturnListener(message -> returned.add(VerifiableBody.read(message.getBody())));
        channel.addConfirmListener(
                (tag, multiple) -> confirmed(tag, multiple, unconfirmed, toNowhere, returned),
                (tag, multiple) -> findings.fault("publish " + tag + " of producer " + producer + " was refused"));
        int window = 1 + random.nextInt(200);
        while (true) {
            WorkloadQueues.Route route =
                    random.nextInt(50) == 0 ? WorkloadQueues.unroutable() : WorkloadQueues.anyRoute(random);
            boolean mandatory = route.queues().isEmpty() || random.nextInt(5) == 0;
            while (unconfirmed.size() >= window || isFull(route)) {
                CrashLoadClient.pause(channel, PAUSE_NANOS);
            }
            boolean persistent = random.nextInt(10) != 0;
            long id = VerifiableBody.id(producer, ++sequence);
            TrackedPublish publication = ledger.publish(id, persistent, route.queues(), null);
            if (route.queues().isEmpty()) {
                toNowhere.put(id, publication);
            }
            unconfirmed.put(channel.getNextPublishSeqNo(), publication);
            channel.basicPublish(route.exchange(), route.key(), mandatory, properties(persistent),
                    VerifiableBody.of(id, WorkloadQueues.anySize(random)));
            findings.count("published for confirms");
        }
    }

    static BasicProperties properties(boolean persistent) {
        return new BasicProperties.Builder().deliveryMode(persistent ? 2 : 1).build();
    }

    private boolean isFull(WorkloadQueues.Route route) {
        return route.queues().stream().anyMatch(queue -> ledger.backlog(queue) > backlogLimit);
    }

    /** Exactly the unroutable messages must be returned before their confirm. */
    private void confirmed(long tag, boolean multiple, NavigableMap<Long, TrackedPublish> unconfirmed,
            Map<Long, TrackedPublish> toNowhere, Set<Long> returned) {
        Map<Long, TrackedPublish> these =
                multiple ? unconfirmed.headMap(tag, true) : unconfirmed.subMap(tag, true, tag, true);
        Collection<TrackedPublish> publications = new ArrayList<>(these.values());
        if (publications.isEmpty()) {
            findings.fault("confirm " + tag + " of producer " + producer + " matches no publish");
        }
        for (TrackedPublish publication : publications) {
            boolean nowhere = toNowhere.remove(publication.id) != null;
            if (returned.remove(publication.id) != nowhere) {
                findings.fault("message " + VerifiableBody.name(publication.id)
                        + (nowhere
                                ? " is unroutable but was confirmed without a return"
                                : " is routable but was returned"));
            }
        }
        ledger.confirm(publications);
        findings.count("confirmed", publications.size());
        these.clear();
    }
}
