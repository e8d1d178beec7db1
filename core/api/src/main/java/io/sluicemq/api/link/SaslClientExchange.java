package io.sluicemq.api.link;

import io.sluicemq.api.Callback;
import io.sluicemq.base.Loop;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The client side of one SASL exchange (RFC 4422 §3), owned by one event loop. Needs no cleanup. */
public interface SaslClientExchange {

    String mechanism();

    byte[] initialResponse();

    /** Computes the response to a challenge, or fails with {@link io.sluicemq.api.BrokerError.LoginRefused}. */
    void challenge(byte[] challenge, Callback<byte[]> callback);

    /** Returns false if the server reported success without the proof of identity that the mechanism requires. */
    boolean verifySuccess(byte @Nullable [] additionalData);

    /** Chooses a mechanism. */
    @FunctionalInterface
    interface Factory {

        /** Returns null if none of the offered mechanisms fits the configured credentials. */
        @Nullable
        SaslClientExchange begin(LinkPeerConfig peer, List<String> offered, Loop loop);
    }
}
