package io.sluicemq.security;

import io.sluicemq.api.Principal;
import io.sluicemq.api.SaslStep;
import java.util.function.Supplier;

/** The result of evaluating a SASL response that was not rejected immediately. */
sealed interface Judgement {

    record Now(SaslStep step) implements Judgement {}

    /**
     * A result that requires password hashing, which must not run on an event loop.
     *
     * @param user the claimed user name
     * @param finding returns the next step or throws {@link Refusal}
     */
    record Slowly(String user, Supplier<SaslStep> finding) implements Judgement {}

    static Judgement now(SaslStep step) {
        return new Now(step);
    }

    static Judgement success(Principal principal) {
        return new Now(new SaslStep.Success(principal, null));
    }
}
