package io.sluicemq.crash;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import java.io.IOException;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeoutException;

/** Publishes in transactions, some of which are rolled back or aborted by closing the channel. */
final class TransactedProducer implements CrashLoadClient {

    private static final long PAUSE_NANOS = 2_000_000;

    private final int producer;
    private final int backlogLimit;
    private final DurabilityChecker ledger;
    private final CrashReport findings;
    private long sequence;

    TransactedProducer(int producer, int backlogLimit, DurabilityChecker ledger, CrashReport findings) {
        this.producer = producer;
        this.backlogLimit = backlogLimit;
        this.ledger = ledger;
        this.findings = findings;
    }

    @Override
    public void run(Connection connection, Random random) throws IOException, TimeoutException {
        while (true) {
            Channel channel = connection.createChannel();
            channel.txSelect();
            TrackedTransaction open;
            do {
                // Twice the limit, or the faster confirming producers would keep this one paused.
                while (WorkloadQueues.ALL.stream().anyMatch(queue -> ledger.backlog(queue) > 2 * backlogLimit)) {
                    CrashLoadClient.pause(channel, PAUSE_NANOS);
                }
                open = transact(channel, random);
            } while (open == null);
            ledger.rollingBack(open, List.of());
            channel.close();
            findings.count("transactions aborted by closing their channel");
        }
    }

    /** Returns the transaction if it is to stay open. */
    private TrackedTransaction transact(Channel channel, Random random) throws IOException {
        TrackedTransaction transaction = new TrackedTransaction();
        int messages = 1 + random.nextInt(10);
        for (int i = 0; i < messages; i++) {
            WorkloadQueues.Route route = WorkloadQueues.anyRoute(random);
            boolean persistent = random.nextInt(10) != 0;
            long id = VerifiableBody.id(producer, ++sequence);
            ledger.publish(id, persistent, route.queues(), transaction);
            channel.basicPublish(route.exchange(), route.key(), ConfirmingProducer.properties(persistent),
                    VerifiableBody.of(id, WorkloadQueues.anySize(random)));
        }
        int choice = random.nextInt(10);
        if (choice == 0) {
            return transaction;
        }
        if (choice == 1) {
            ledger.rollingBack(transaction, List.of());
            channel.txRollback();
            findings.count("transactions rolled back");
        } else {
            ledger.committing(transaction);
            channel.txCommit();
            ledger.committed(transaction);
            findings.count("transactions committed");
        }
        return null;
    }
}
