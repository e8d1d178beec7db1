package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Reply;
import java.util.function.Consumer;

/** Adapts two lambdas to a broker callback. */
record On<T>(Consumer<T> then, Consumer<BrokerError> otherwise) implements Reply<T> {

    /** Runs {@code then} on success and forwards failure as an AMQP 1.0 error. */
    static <T> On<T> success(Answer<?> answer, Consumer<T> then) {
        return new On<>(then, error -> answer.refused(TerminusError.of(error)));
    }

    /** Ignores the result, for best-effort deletions. */
    static <T> On<T> nobody() {
        return new On<>(result -> {}, error -> {});
    }

    @Override
    public void done(T result) {
        then.accept(result);
    }

    @Override
    public void failed(BrokerError error) {
        otherwise.accept(error);
    }
}
