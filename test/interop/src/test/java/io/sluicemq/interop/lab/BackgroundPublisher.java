package io.sluicemq.interop.lab;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import io.sluicemq.testkit.TestDeadline;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;

/** Publishes numbered messages from its own thread, so that the test can observe it being blocked. */
public final class BackgroundPublisher {

    public enum Mode {
        PLAIN,
        /** Waits for the confirms after the last message. */
        CONFIRMED,
        /** Commits in batches. */
        TRANSACTED
    }

    private static final int MESSAGES_PER_COMMIT = 25;

    private final CompletableFuture<Void> done = new CompletableFuture<>();
    private final Thread thread;
    private volatile int sent;

    private BackgroundPublisher(Runnable work) {
        thread = Thread.ofPlatform().daemon().name("sender").unstarted(work);
    }

    /** Publishes messages numbered from 0 through the default exchange. */
    public static BackgroundPublisher start(Channel channel, String queue, Mode mode, BasicProperties properties,
            int messages,
            int bytes) {
        BackgroundPublisher[] self = new BackgroundPublisher[1];
        self[0] = new BackgroundPublisher(() -> self[0].run(channel, queue, mode, properties, messages, bytes));
        self[0].thread.start();
        return self[0];
    }

    private void run(Channel channel, String queue, Mode mode, BasicProperties properties, int messages, int bytes) {
        try {
            switch (mode) {
                case PLAIN -> {
                }
                case CONFIRMED -> channel.confirmSelect();
                case TRANSACTED -> channel.txSelect();
            }
            for (int i = 0; i < messages; i++) {
                channel.basicPublish("", queue, properties, body(i, bytes));
                if (mode == Mode.TRANSACTED && (i + 1) % MESSAGES_PER_COMMIT == 0) {
                    channel.txCommit();
                }
                sent = i + 1;
            }
            if (mode == Mode.TRANSACTED) {
                channel.txCommit();
            } else if (mode == Mode.CONFIRMED) {
                channel.waitForConfirmsOrDie();
            }
            done.complete(null);
        } catch (Throwable e) {
            done.completeExceptionally(e);
        }
    }

    /** Returns a body of the given size that starts with a number. */
    public static byte[] body(int number, int bytes) {
        byte[] text = (number + ":").getBytes(StandardCharsets.US_ASCII);
        return Arrays.copyOf(text, Math.max(bytes, text.length));
    }

    /** The number that a body begins with. */
    public static int number(byte[] body) {
        String text = new String(body, StandardCharsets.US_ASCII);
        return Integer.parseInt(text, 0, text.indexOf(':'), 10);
    }

    /** Returns the number of publish calls that have returned. */
    public int sent() {
        return sent;
    }

    /** Whether the thread is blocked in a client call. */
    public boolean isBlocked() {
        return thread.getState() == Thread.State.WAITING && Arrays.stream(thread.getStackTrace())
                .anyMatch(frame -> frame.getMethodName().equals("quiescingTransmit") || frame.getMethodName()
                        .equals("txCommit") || frame.getMethodName().equals("waitForConfirms"));
    }

    /** Whether all messages were sent and, depending on the mode, confirmed or committed. False after a failure. */
    public boolean isDone() {
        return done.isDone() && !done.isCompletedExceptionally();
    }

    /** Waits for successful completion. */
    public void shouldFinish() throws Exception {
        done.get(TestDeadline.SECONDS, TimeUnit.SECONDS);
    }

    /** Waits for a failure and returns it. */
    public Throwable failure() throws Exception {
        try {
            done.get(TestDeadline.SECONDS, TimeUnit.SECONDS);
        } catch (ExecutionException e) {
            return e.getCause();
        }
        throw new AssertionError("the publisher has not failed");
    }

    /** Asserts that the numbers run from {@code from}, inclusive, to {@code to}, exclusive. */
    public static void shouldBeNumbers(Iterable<Integer> numbers, int from, int to) {
        assertThat(numbers).containsExactlyElementsOf(java.util.stream.IntStream.range(from, to).boxed().toList());
    }
}
