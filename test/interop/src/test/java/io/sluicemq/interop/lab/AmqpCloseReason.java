package io.sluicemq.interop.lab;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.ShutdownNotifier;
import com.rabbitmq.client.ShutdownSignalException;
import io.sluicemq.testkit.TestDeadline;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * The reason with which the broker closed a channel or connection.
 *
 * @param connection whether the whole connection was closed
 * @param method the failed class and method id, such as {@code 50.10}; {@code 0.0} for none
 */
public record AmqpCloseReason(boolean connection, int code, String text, String method) {

    /** An operation that is expected to fail. */
    public interface Attempt {
        void run() throws Exception;
    }

    /** Runs a synchronous operation and returns the resulting close reason. */
    public static AmqpCloseReason of(Attempt attempt) {
        try {
            attempt.run();
        } catch (Exception e) {
            for (Throwable cause = e; cause != null; cause = cause.getCause()) {
                if (cause instanceof ShutdownSignalException signal) {
                    return of(signal);
                }
            }
            throw new AssertionError("the failure was not an AMQP close", e);
        }
        throw new AssertionError("the operation was not rejected");
    }

    /** Runs an asynchronous operation and waits for the channel or connection to close. */
    public static AmqpCloseReason of(ShutdownNotifier closing, Attempt attempt) {
        CompletableFuture<ShutdownSignalException> closed = new CompletableFuture<>();
        closing.addShutdownListener(closed::complete);
        try {
            attempt.run();
            return of(closed.get(TestDeadline.SECONDS, TimeUnit.SECONDS));
        } catch (Exception e) {
            throw new AssertionError("no close was received", e);
        }
    }

    private static AmqpCloseReason of(ShutdownSignalException signal) {
        return switch (signal.getReason()) {
            case AMQP.Channel.Close close -> new AmqpCloseReason(false, close.getReplyCode(), close.getReplyText(),
                    close.getClassId() + "." + close.getMethodId());
            case AMQP.Connection.Close close -> new AmqpCloseReason(true, close.getReplyCode(), close.getReplyText(),
                    close.getClassId() + "." + close.getMethodId());
            case null, default -> throw new AssertionError("The stream ended without a close", signal);
        };
    }

    public static AmqpCloseReason channel(int code, String text, String method) {
        return new AmqpCloseReason(false, code, text, method);
    }

    public static AmqpCloseReason connection(int code, String text, String method) {
        return new AmqpCloseReason(true, code, text, method);
    }

    /** Asserts the scope, code and method, and that the text starts with the expected text. */
    public void shouldBe(AmqpCloseReason expected) {
        assertThat(this).usingRecursiveComparison().ignoringFields("text").as(text).isEqualTo(expected);
        assertThat(text).startsWith(expected.text);
    }
}
