package io.sluicemq.protocol.amqp10;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.BrokerError;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.protocol.amqp10.codec.Amqp10Exception;
import java.util.function.Consumer;
import org.apache.qpid.protonj2.types.security.SaslPerformative;
import org.apache.qpid.protonj2.types.transport.ErrorCondition;
import org.apache.qpid.protonj2.types.transport.Open;

/** The accepting or initiating side of connection establishment, up to {@link Amqp10Connection#opened}. */
sealed interface ConnectionHandshake permits Amqp10Handshake, OutboundHandshake {

    /** Returns the user of the broker session. Call only after authentication. */
    UserPrincipal user();

    /** Verifies a new secret for the peer's user. */
    default void renew(byte[] secret, Runnable done, Consumer<BrokerError> failed) {
        failed.accept(new BrokerError.LoginRefused("the peer has not logged in on this connection"));
    }

    boolean awaitsHeader();

    boolean inSasl();

    /** Returns whether the peer may send a close frame at this point. */
    boolean connecting();

    void header(ByteBuf in);

    void sasl(SaslPerformative performative) throws Amqp10Exception;

    void open(Open open) throws Amqp10Exception;

    /** Sends the error, if the handshake stage allows it, and closes the connection. */
    void refuse(ErrorCondition error);

    /** Ignores the results of requests that are still in flight. */
    void stop();
}
