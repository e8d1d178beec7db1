package io.sluicemq.protocol.amqp10.terminus;

import java.util.function.Consumer;

/** Receives a result or an AMQP 1.0 error, exactly once, on the connection's event loop and possibly synchronously. */
public interface Answer<T> {

    void done(T result);

    void refused(TerminusError error);

    /** Returns a callback that runs {@code then} on success and forwards failure to {@code callback}. */
    static <T> Answer<T> passing(Answer<?> answer, Consumer<T> then) {
        return new Answer<>() {
            @Override
            public void done(T result) {
                then.accept(result);
            }

            @Override
            public void refused(TerminusError error) {
                answer.refused(error);
            }
        };
    }
}
