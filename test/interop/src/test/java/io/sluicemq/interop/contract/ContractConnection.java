package io.sluicemq.interop.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.interop.contract.ContractSession.AckMode;
import io.sluicemq.testkit.TestDeadline;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** A started connection of any client. */
abstract class ContractConnection {

    private final BlockingQueue<Exception> errors = new LinkedBlockingQueue<>();
    private boolean failureExpected;
    private boolean closed;

    abstract ContractSession session(AckMode mode) throws Exception;

    abstract void disconnect() throws Exception;

    final ContractSession session() throws Exception {
        return session(AckMode.CLIENT);
    }

    /** Records an error that the client reported asynchronously. */
    final void onError(Exception error) {
        errors.add(error);
    }

    final Exception awaitError() throws InterruptedException {
        Exception error = errors.poll(TestDeadline.MILLIS, TimeUnit.MILLISECONDS);
        assertThat(error).as("an asynchronous error").isNotNull();
        return error;
    }

    /** Allows asynchronous errors and a failing close, because some clients repeat an earlier error in these ways. */
    final ContractConnection expectFailure() {
        failureExpected = true;
        return this;
    }

    final void close() throws Exception {
        if (closed) {
            return;
        }
        closed = true;
        if (!failureExpected) {
            assertThat(errors).as("asynchronous errors").isEmpty();
        }
        try {
            disconnect();
        } catch (Exception e) {
            if (!failureExpected) {
                throw e;
            }
        }
    }
}
