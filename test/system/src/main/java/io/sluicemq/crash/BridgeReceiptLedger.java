package io.sluicemq.crash;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.concurrent.TimeoutException;

/**
 * Compares confirmed publishes with consumers' receipts. A consumer acknowledges a message and publishes its receipt in
 * one transaction, so a redelivery after a crash never produces a second receipt, while a second copy always does.
 * Thread-safe.
 */
final class BridgeReceiptLedger {

    static final String QUEUE = "receipts";

    private final CrashReport report;
    private final BitSet confirmed = new BitSet();
    private final BitSet consumed = new BitSet();
    private int nextId;

    BridgeReceiptLedger(CrashReport report) {
        this.report = report;
    }

    /** Returns the first of {@code count} consecutive new message IDs. */
    synchronized int allocate(int count) {
        nextId += count;
        return nextId - count;
    }

    synchronized void confirm(int first, int count) {
        confirmed.set(first, first + count);
        report.count("messages confirmed", count);
    }

    /** Returns the confirmed messages that have no receipt. */
    synchronized BitSet missing() {
        BitSet missing = (BitSet) confirmed.clone();
        missing.andNot(consumed);
        return missing;
    }

    /** Durably removes and records the receipts of a broker, which must not be killed meanwhile. */
    void collect(int port) throws IOException, TimeoutException {
        try (Connection connection = CrashLoadClient.connect(port)) {
            Channel channel = connection.createChannel();
            channel.txSelect();
            for (long left = channel.messageCount(QUEUE); left > 0; left--) {
                var receipt = channel.basicGet(QUEUE, false);
                record(ByteBuffer.wrap(receipt.getBody()), receipt.getProps().getType());
                channel.basicAck(receipt.getEnvelope().getDeliveryTag(), false);
            }
            channel.txCommit();
        }
    }

    private synchronized void record(ByteBuffer ids, String consumer) {
        while (ids.hasRemaining()) {
            int id = ids.getInt();
            report.count("consumed from " + consumer);
            if (id < 0 || id >= nextId) {
                report.fault("corrupt message in " + consumer);
            } else if (consumed.get(id)) {
                report.fault("message " + id + " was duplicated in " + consumer);
            } else {
                consumed.set(id);
            }
        }
    }
}
