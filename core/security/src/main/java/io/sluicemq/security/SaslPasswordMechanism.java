package io.sluicemq.security;

import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * SASL PLAIN (RFC 4616), AMQPLAIN and XOAUTH2: a single response with the credentials. An empty initial response is
 * treated as absent, because AMQP 0-9-1 cannot express the difference.
 */
final class SaslPasswordMechanism implements SaslMechanism {

    private final Function<byte[], Credentials> reader;
    private final Function<Credentials, AuthenticationResult> verifier;
    private boolean challenged;

    SaslPasswordMechanism(Function<byte[], Credentials> reader, Function<Credentials, AuthenticationResult> verifier) {
        this.reader = reader;
        this.verifier = verifier;
    }

    @Override
    public AuthenticationResult evaluate(byte @Nullable [] response) {
        if (!challenged && (response == null || response.length == 0)) {
            challenged = true;
            return SaslMechanism.emptyChallenge();
        }
        return verifier.apply(reader.apply(Objects.requireNonNull(response)));
    }
}
