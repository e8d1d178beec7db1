package io.sluicemq.crash;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;

/**
 * A queue that is long enough for its index to be stored in the journal. Each transaction replaces messages at its head by
 * new ones at its tail, so after any fault it holds exactly {@value #LENGTH} consecutive numbers.
 */
public final class RotatingBacklog implements CrashLoadClient {

    /** Exceeds the 4,096 resident messages of a queue by several index blocks of the largest size. */
    public static final int LENGTH = 10_000;

    private static final String QUEUE = "backlog";
    private static final int BATCH = 250;
    private static final int CHECKPOINT_HEADER_BYTES = 64;
    private static final int CHUNK_HEADER_BYTES = 8;
    private static final int INDEX_SECTION = 9;

    /** The first number in the queue, unless a commit with an unknown outcome has advanced it by a batch. */
    private long first;
    private boolean inDoubt;

    /** Creates the queue unless it has its messages, so that the call can be repeated after a failure. */
    public static void fill(Connection connection) throws IOException, TimeoutException {
        try (Channel channel = connection.createChannel()) {
            int present = channel.queueDeclare(QUEUE, true, false, false, null).getMessageCount();
            channel.txSelect();
            for (int id = present; id < LENGTH; id += BATCH) {
                commitBatch(channel, id);
            }
        }
    }

    /** Returns whether the latest checkpoint in a journal directory refers to index blocks. */
    public static boolean isCheckpointedInBlocks(Path journal) throws IOException {
        Optional<Path> latest;
        try (Stream<Path> files = Files.list(journal)) {
            latest = files.filter(file -> file.getFileName().toString().matches("checkpoint-[0-9a-f]+"))
                    .max(Path::compareTo);
        }
        ByteBuffer in = ByteBuffer.wrap(latest.isEmpty() ? new byte[0] : Files.readAllBytes(latest.get()))
                .order(ByteOrder.LITTLE_ENDIAN);
        for (int at = CHECKPOINT_HEADER_BYTES; at < in.limit() && in.getInt(at) > 0;
                at += CHUNK_HEADER_BYTES + in.getInt(at)) {
            if (in.get(at + CHUNK_HEADER_BYTES) == INDEX_SECTION) {
                return true;
            }
        }
        return false;
    }

    private static void commitBatch(Channel channel, long firstId) throws IOException {
        for (long id = firstId; id < firstId + BATCH; id++) {
            InProcessBroker.publish(channel, "", QUEUE, id, VerifiableBody.MIN_BYTES + (int) (id % 20));
        }
        channel.txCommit();
    }

    @Override
    public void run(Connection connection, Random random) throws IOException, TimeoutException, InterruptedException {
        rotate(connection, Long.MAX_VALUE);
    }

    /**
     * Verifies and replaces at least this many messages.
     *
     * @throws IllegalStateException if a message is lost, duplicated or out of order
     */
    public void rotate(Connection connection, long messages)
            throws IOException, TimeoutException, InterruptedException {
        Channel channel = connection.createChannel();
        channel.txSelect();
        channel.basicQos(BATCH);
        DeliveryBuffer inbox = subscribe(channel);
        for (long done = 0; done < messages; done += BATCH) {
            DeliveryBuffer.Delivery head = next(inbox);
            first += inDoubt && VerifiableBody.read(head.body()) == first + BATCH ? BATCH : 0;
            channel.basicAck(expectConsecutive(inbox, head, first, BATCH), true);
            inDoubt = true;
            commitBatch(channel, first + LENGTH);
            inDoubt = false;
            first += BATCH;
        }
        channel.close();
    }

    /** Verifies all messages in a copy of the broker, whatever their first number is. */
    static void verifyCopy(Connection connection) throws IOException, TimeoutException, InterruptedException {
        try (Channel channel = connection.createChannel()) {
            DeliveryBuffer inbox = subscribe(channel);
            DeliveryBuffer.Delivery head = next(inbox);
            expectConsecutive(inbox, head, VerifiableBody.read(head.body()), LENGTH);
        }
    }

    private static DeliveryBuffer subscribe(Channel channel) throws IOException {
        int length = channel.queueDeclarePassive(QUEUE).getMessageCount();
        if (length != LENGTH) {
            throw new IllegalStateException("the backlog has " + length + " messages instead of " + LENGTH);
        }
        DeliveryBuffer inbox = new DeliveryBuffer(channel, true);
        channel.basicConsume(QUEUE, false, inbox);
        return inbox;
    }

    /** Returns the last delivery tag. */
    private static long expectConsecutive(DeliveryBuffer inbox, DeliveryBuffer.Delivery head, long firstId, int count)
            throws IOException, TimeoutException, InterruptedException {
        DeliveryBuffer.Delivery delivery = head;
        for (long id = firstId; id < firstId + count; id++) {
            delivery = id == firstId ? head : next(inbox);
            if (VerifiableBody.read(delivery.body()) != id) {
                throw new IllegalStateException(
                        "the backlog delivered message " + VerifiableBody.read(delivery.body()) + " instead of " + id);
            }
        }
        return delivery.tag();
    }

    private static DeliveryBuffer.Delivery next(DeliveryBuffer inbox)
            throws IOException, TimeoutException, InterruptedException {
        DeliveryBuffer.Delivery delivery = inbox.next(TestDeadline.MILLIS);
        if (delivery == null) {
            throw new TimeoutException("the backlog delivers no message");
        }
        if (delivery == DeliveryBuffer.SHUTDOWN) {
            throw new IOException("the channel is closed");
        }
        return delivery;
    }
}
