package io.sluicemq.hostile.fuzz;

import static io.sluicemq.harness.RawAmqp10Client.begin;
import static io.sluicemq.harness.RawAmqp10Client.credit;
import static io.sluicemq.harness.RawAmqp10Client.receiver;
import static io.sluicemq.harness.RawAmqp10Client.sender;
import static io.sluicemq.harness.RawAmqp10Client.transfer;
import static io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames.encode;
import static io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames.frame;
import static io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames.join;

import io.sluicemq.api.transport.Protocol;
import io.sluicemq.protocol.amqp10.Amqp10Protocol;
import io.sluicemq.protocol.amqp10.Amqp10Provider;
import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames;
import io.sluicemq.protocol.common.ProtocolContext;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.apache.qpid.protonj2.types.Binary;
import org.apache.qpid.protonj2.types.Decimal64;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.UnknownDescribedType;
import org.apache.qpid.protonj2.types.UnsignedLong;
import org.apache.qpid.protonj2.types.messaging.AmqpSequence;
import org.apache.qpid.protonj2.types.messaging.AmqpValue;
import org.apache.qpid.protonj2.types.messaging.ApplicationProperties;
import org.apache.qpid.protonj2.types.messaging.Data;
import org.apache.qpid.protonj2.types.messaging.Footer;
import org.apache.qpid.protonj2.types.messaging.Header;
import org.apache.qpid.protonj2.types.messaging.MessageAnnotations;
import org.apache.qpid.protonj2.types.messaging.Modified;
import org.apache.qpid.protonj2.types.messaging.Properties;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.messaging.TerminusDurability;
import org.apache.qpid.protonj2.types.messaging.TerminusExpiryPolicy;
import org.apache.qpid.protonj2.types.transactions.Coordinator;
import org.apache.qpid.protonj2.types.transactions.Declare;
import org.apache.qpid.protonj2.types.transactions.Discharge;
import org.apache.qpid.protonj2.types.transactions.TransactionalState;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.Detach;
import org.apache.qpid.protonj2.types.transport.Disposition;
import org.apache.qpid.protonj2.types.transport.End;
import org.apache.qpid.protonj2.types.transport.Open;
import org.apache.qpid.protonj2.types.transport.Role;

/** AMQP 1.0. Message content is the encoded sections. */
final class FuzzedAmqp10 implements FuzzedProtocol {

    private static final String FANOUT = "amq.fanout";

    private final byte[] login = join(
            Amqp10TestFrames.SASL, Amqp10TestFrames.plain("guest", "guest"), Amqp10TestFrames.AMQP,
            frame(0, new Open().setContainerId("c").setMaxFrameSize(512).setIdleTimeout(60_000)), frame(0, begin()));

    @Override
    public String name() {
        return "amqp10";
    }

    @Override
    public Protocol create(ProtocolContext context) {
        return new Amqp10Protocol(context.broker(), context.authenticator(),
                Amqp10Provider.options(context.settings()), (open, user, transport) -> null);
    }

    @Override
    public byte[] login() {
        return login;
    }

    @Override
    public byte[] subscribe() {
        Attach attach = receiver(0, FANOUT);
        attach.getSource().setFilter(Map.of(
                Symbol.valueOf("jms-selector"),
                new UnknownDescribedType(Symbol.valueOf("apache.org:selector-filter:string"), SELECTOR)));
        return join(frame(0, attach), frame(0, credit(0, 10)));
    }

    @Override
    public byte[] publish(byte[] content) {
        return join(attach(sender(1, FANOUT)), frame(0, transfer(1, 0), content));
    }

    /** The empty frames let the broker grant credit before the next frame arrives. */
    private static byte[] attach(Attach attach) {
        return join(frame(0, attach), Amqp10TestFrames.empty(), Amqp10TestFrames.empty());
    }

    @Override
    public List<byte[]> messages() {
        List<Object> values = List.of(1, 2L, 1.5, 'c', "s", true, new UUID(1, 2), new Decimal64(7), UnsignedLong.ONE);
        return List.of(
                join(
                        encode(new Header().setDurable(true).setPriority((byte) 5).setTimeToLive(60_000)),
                        encode(new MessageAnnotations(Map.of(Symbol.valueOf("x-opt-values"), values))),
                        encode(new Properties().setMessageId(new UUID(1, 2)).setCorrelationId("c").setSubject("s")
                                .setReplyTo("/exchanges/x/k").setContentType("text/plain").setCreationTime(1L << 40)
                                .setGroupId("g").setGroupSequence(1)),
                        encode(new ApplicationProperties(Map.of("n", 1L << 40))),
                        encode(new Data(new byte[3])),
                        encode(new Footer(Map.of(Symbol.valueOf("f"), new int[] {1, 2})))),
                encode(new AmqpValue<>(Map.of("k", values))),
                encode(new AmqpSequence<>(values)),
                encode(new AmqpValue<>("text")));
    }

    @Override
    public List<byte[]> conversations() {
        byte[] text = encode(new AmqpValue<>("text"));
        Binary id = new Binary(new byte[8]);
        Attach durable = receiver(0, "topic://t");
        durable.getSource().setDurable(TerminusDurability.UNSETTLED_STATE).setExpiryPolicy(TerminusExpiryPolicy.NEVER);
        return List.of(
                join(
                        subscribe(), publish(text), frame(0, transfer(1, 1).setMore(true), text),
                        frame(0, transfer(1, 1).setAborted(true)),
                        frame(0, new Disposition().setRole(Role.RECEIVER).setFirst(0).setLast(1).setSettled(true)
                                .setState(new Modified(true, false))),
                        frame(0, new Detach().setHandle(0).setClosed(true)), frame(1, begin()), frame(0, new End())),
                join(
                        attach(sender(0, null).setCoordinator(new Coordinator())), attach(sender(1, "q")),
                        frame(0, transfer(0, 0), encode(new AmqpValue<>(new Declare()))),
                        frame(0, transfer(1, 1).setState(new TransactionalState().setTxnId(id)), text),
                        frame(0, transfer(0, 2), encode(new AmqpValue<>(new Discharge().setTxnId(id))))),
                join(
                        attach(durable), frame(0, credit(0, 5).setDrain(true)), attach(sender(1, null)),
                        frame(0, transfer(1, 0), join(encode(new Properties().setTo("topic://t")), text)),
                        frame(0, new Detach().setHandle(0)), attach(durable),
                        attach(receiver(2, null).setSource(new Source().setDynamic(true)))));
    }
}
