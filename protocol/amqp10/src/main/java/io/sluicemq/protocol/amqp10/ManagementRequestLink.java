package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.value.Binary;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.codec.Amqp10Exception;
import io.sluicemq.protocol.amqp10.management.ManagementOperation;
import io.sluicemq.protocol.amqp10.management.ManagementOperation.Response;
import io.sluicemq.protocol.amqp10.message.MalformedMessageException;
import io.sluicemq.protocol.amqp10.message.ManagementRequest;
import io.sluicemq.protocol.amqp10.terminus.LinkKey;
import java.util.Map;
import java.util.function.Consumer;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.messaging.Accepted;
import org.apache.qpid.protonj2.types.messaging.Target;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.Role;

/**
 * The request half of a link pair (AMQP Link Pairing 1.0, §2) attached to RabbitMQ's management address.
 *
 * <p>The peer has credit for one request, renewed with each response. Requests therefore take effect in order, and a
 * peer that does not read its responses cannot accumulate them.
 */
@LoopOwned
final class ManagementRequestLink extends ControlMessageLink {

    static final String ADDRESS = "/management";
    static final Map<Symbol, Object> PAIRED = Map.of(Symbol.valueOf("paired"), true);

    private static final int MAX_BYTES = 128 * 1024;

    /** The estimated heap of a decoded request per encoded byte. */
    private static final int DECODED_SIZE_FACTOR = 16;

    ManagementRequestLink(Amqp10Session session, Attach attach, int handle) {
        super(session, attach, handle, "management request", MAX_BYTES);
    }

    /** Returns whether the peer attaches either half of a management link pair. */
    static boolean isManagement(Attach attach) {
        return attach.getRole() == Role.SENDER
                ? attach.getTarget() instanceof Target target && ADDRESS.equals(target.getAddress())
                : attach.getSource() != null && ADDRESS.equals(attach.getSource().getAddress());
    }

    @Override
    String roleName() {
        return "management";
    }

    @Override
    String address() {
        return ADDRESS;
    }

    @Override
    void open() {
        Target target = new Target().setAddress(ADDRESS);
        attach(refusal().setTarget(target).setMaxMessageSize(MAX_BYTES).setProperties(PAIRED));
        grant(1);
    }

    @Override
    void onAborted() {
        grant(1);
    }

    @Override
    void onMessage(PartialDelivery assembled) throws Amqp10Exception {
        if (!(connection().linkNames().get(new LinkKey(name(), false)) instanceof ManagementResponseLink responses)) {
            throw Amqp10Exception.link(
                    AmqpError.PRECONDITION_FAILED, "no link named '" + name() + "' receives from " + ADDRESS);
        }
        int reserved = assembled.length() * DECODED_SIZE_FACTOR;
        reserveMemory(reserved);
        ManagementRequest request;
        try {
            request = ManagementRequest.decode(assembled.bytes(), assembled.length());
        } catch (MalformedMessageException e) {
            throw Amqp10Exception.link(AmqpError.DECODE_ERROR, e.getMessage());
        }
        settle(assembled, Accepted.getInstance());
        Consumer<Response> respond = response -> {
            if (!attached()) {
                return;
            }
            releaseMemory(reserved);
            if (response.status() == ManagementOperation.UNAUTHORIZED) {
                // RabbitMQ's clients raise their security exception only for this session error.
                session().end(Amqp10Exception.session(AmqpError.UNAUTHORIZED_ACCESS, String.valueOf(response.body())));
            } else {
                responses.send(request.encodeResponse(response.status(), response.body()), () -> grant(1));
            }
        };
        if (request.method().equals("PUT") && request.target().equals("/auth/tokens")
                && request.body() instanceof Binary(byte[] token)) {
            connection().handshake().renew(token, () -> respond.accept(new Response(204, null)),
                    error -> respond.accept(error instanceof BrokerError.Unavailable unavailable
                            ? new Response(503, unavailable.reason())
                            : new Response(ManagementOperation.UNAUTHORIZED, "the new token was refused")));
        } else {
            ManagementOperation.run(connection().session(), connection().options().containerId(), request, respond);
        }
    }
}
