package io.sluicemq.hostile.fuzz;

import io.sluicemq.api.Callback;
import io.sluicemq.api.auth.Authenticator;
import io.sluicemq.api.auth.SaslExchange;
import io.sluicemq.api.auth.SaslStep;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.api.transport.ProtocolEngine;
import io.sluicemq.base.Loop;
import io.sluicemq.broker.engine.BrokerEngine;
import io.sluicemq.broker.observe.metrics.BrokerCounters;
import io.sluicemq.broker.recovery.RecoveredBrokerState;
import io.sluicemq.broker.settings.config.BrokerConfig;
import io.sluicemq.protocol.amqp010.Amqp010Provider;
import io.sluicemq.protocol.amqp091.Amqp091Provider;
import io.sluicemq.protocol.amqp10.message.Amqp10MessageFormat;
import io.sluicemq.protocol.artemis.CoreProvider;
import io.sluicemq.protocol.common.ProtocolContext;
import io.sluicemq.protocol.common.ProtocolSettings;
import io.sluicemq.protocol.mqtt.MqttOptions;
import io.sluicemq.protocol.mqtt.MqttProvider;
import io.sluicemq.protocol.openwire.OpenWireProvider;
import io.sluicemq.protocol.stomp.StompOptions;
import io.sluicemq.protocol.stomp.StompProvider;
import io.sluicemq.selector.InvalidSelectorException;
import io.sluicemq.selector.SelectorCompiler;
import io.sluicemq.store.sim.BackgroundJournal;
import io.sluicemq.testkit.FakeTransportConnection;
import io.sluicemq.testkit.ManualLoopGroup;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;

/** A broker for one input, without threads, sockets or a journal, so that every finding is reproducible. */
final class FuzzedBroker {

    /** Input arrives in pieces, so that frames are split and the broker responds between them. */
    private static final int READ_BYTES = 24;

    private static final ProtocolSettings SETTINGS = new ProtocolSettings(
            "fuzz", Set.of("/"), 2047, 128 << 10, Duration.ofSeconds(60), Duration.ofSeconds(10), 1 << 20, 1 << 20, 100,
            true, FuzzedBroker::selector);

    private static final List<MessageFormat> FORMATS = List.of(
            new Amqp091Provider().format(), new Amqp010Provider().format(), Amqp10MessageFormat.INSTANCE,
            new CoreProvider().format(), new OpenWireProvider().format(),
            new StompProvider(new StompOptions(false, false)).format(), new MqttProvider(MqttOptions.DEFAULT).format());

    private final ManualLoopGroup loops = new ManualLoopGroup(2);
    private final List<Client> clients = new ArrayList<>();
    private final BrokerEngine broker;
    private int names;

    FuzzedBroker() {
        broker = new BrokerEngine(
                new BrokerConfig(List.of("/"), 16 << 20, () -> "name" + names++).withFilters(FuzzedBroker::selector)
                        .withFormats(FORMATS),
                List.of(loops.get(0), loops.get(1)), BackgroundJournal.open(loops, RecoveredBrokerState::open));
    }

    private static MessageFilter selector(String text) {
        try {
            return SelectorCompiler.parse(text);
        } catch (InvalidSelectorException e) {
            throw new IllegalArgumentException(e.getMessage(), e);
        }
    }

    Client connect(FuzzedProtocol protocol) {
        FakeTransportConnection wire = new FakeTransportConnection(loops.get(clients.size() % loops.size()));
        Protocol server = protocol.create(new ProtocolContext(broker, new AcceptAll(), SETTINGS));
        Client client = new Client(wire, wire.loop().call(() -> server.open(wire)));
        wire.engine(client.engine);
        clients.add(client);
        return client;
    }

    BrokerCounters counters() {
        var counters = broker.counters();
        loops.runAll();
        return counters.join();
    }

    /** Runs short timers, drops all connections and checks that they left nothing behind. */
    void disconnectAll() {
        loops.advance(Duration.ofMillis(100).toNanos());
        clients.forEach(client -> client.wire.loop().run(client.engine::closed));
        loops.runAll();
        BrokerCounters left = counters();
        if (left.connections() != 0 || left.channels() != 0 || left.consumers() != 0 || left.parkedMessages() != 0
                || left.unsettledMessages() != 0 || left.messageBytes() < 0) {
            throw new AssertionError("leaked resources: " + left);
        }
    }

    record Client(FakeTransportConnection wire, ProtocolEngine engine) {

        /** Sends input that is not being fuzzed in one piece, which is faster. */
        Client prepare(byte[] bytes) {
            return send(bytes, bytes.length);
        }

        Client send(byte[] bytes) {
            return send(bytes, READ_BYTES);
        }

        private Client send(byte[] bytes, int readBytes) {
            for (int from = 0; from < bytes.length && !wire.ended(); from += readBytes) {
                wire.receive(Arrays.copyOfRange(bytes, from, Math.min(bytes.length, from + readBytes)));
                wire.loop().runAll();
                if (wire.writtenBytes().length > 0 && !wire.ended()) {
                    wire.loop().run(engine::flushed);
                }
            }
            return this;
        }
    }

    private static final class AcceptAll implements Authenticator {
        @Override
        public List<String> mechanisms(Peer peer) {
            return List.of("PLAIN");
        }

        @Override
        public SaslExchange begin(String mechanism, Peer peer, Loop loop) {
            return (_, reply) -> reply
                    .onSuccess(new SaslStep.Success(UserPrincipal.named("guest", UserAccess.ALL), null));
        }

        @Override
        public void renew(UserPrincipal user, byte[] secret, Peer peer, Loop loop, Callback<UserPrincipal> reply) {
            reply.onSuccess(user);
        }
    }
}
