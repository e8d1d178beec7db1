package io.sluicemq.protocol.amqp10;

import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_MESSAGES;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames;
import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames.Frame;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.apache.qpid.protonj2.types.Binary;
import org.apache.qpid.protonj2.types.messaging.Accepted;
import org.apache.qpid.protonj2.types.messaging.Properties;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.messaging.Target;
import org.apache.qpid.protonj2.types.messaging.TerminusExpiryPolicy;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.apache.qpid.protonj2.types.transport.Detach;
import org.apache.qpid.protonj2.types.transport.ReceiverSettleMode;
import org.apache.qpid.protonj2.types.transport.Role;
import org.apache.qpid.protonj2.types.transport.Transfer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Connections on two event loops steal links from each other under random schedules. No claim may hang or leak. */
@Tag("full")
class LinkRegistryRaceIT {

    private static final int RECEIVER = 0;
    private static final int SENDER = 1;

    static List<Integer> seeds() {
        return IntStream.range(0, 200).boxed().toList();
    }

    /** A connection and the state of its two handles. */
    private static final class Client {
        final Amqp10TestPeer peer;
        /** Whether each handle is attached from the client's side. */
        final boolean[] attached = new boolean[2];
        /** The number of attaches awaiting a response. */
        final int[] unanswered = new int[2];
        /** Maps the broker's handles to the client's. */
        final Map<Long, Integer> handles = new HashMap<>();
        long nextId;

        Client(Amqp10TestPeer peer) {
            this.peer = peer;
        }
    }

    private final Amqp10BrokerFixture lab =
            new Amqp10BrokerFixture(new AddressSettings(List.of(AddressRule.of("full")
                    .with(MAX_SIZE_MESSAGES, 2L)
                    .with(ADDRESS_FULL_POLICY, AddressFullPolicy.BLOCK))));
    private final Map<Binary, DeliveryState> receivedTags = new HashMap<>();
    private long lastTag;

    private Attach attach(int handle) {
        return handle == RECEIVER
                ? Amqp10TestPeer.receiver(RECEIVER, "r", null)
                        .setSource(new Source().setAddress("q").setExpiryPolicy(TerminusExpiryPolicy.NEVER))
                        .setUnsettled(new HashMap<>(receivedTags))
                : Amqp10TestPeer.sender(SENDER, "s", null)
                        .setTarget(new Target().setExpiryPolicy(TerminusExpiryPolicy.NEVER))
                        .setReceiverSettleMode(ReceiverSettleMode.SECOND)
                        .setUnsettled(sentTags());
    }

    private static Binary tag(long number) {
        return new Binary(("t" + number).getBytes(StandardCharsets.US_ASCII));
    }

    private Map<Binary, DeliveryState> sentTags() {
        Map<Binary, DeliveryState> tags = new HashMap<>();
        for (long i = Math.max(0, lastTag - 20); i < lastTag; i++) {
            tags.put(tag(i), null);
        }
        return tags;
    }

    private void read(Client client) {
        for (Frame frame : Amqp10TestFrames.read(client.peer.wire.writtenBytes())) {
            switch (frame.performative()) {
                case Attach answer -> {
                    int handle = answer.getName().equals("r") ? RECEIVER : SENDER;
                    client.handles.put(answer.getHandle(), handle);
                    client.unanswered[handle]--;
                }
                case Transfer transfer -> receivedTags.put(
                        new Binary(transfer.getDeliveryTag().tagBytes()), null);
                case Detach detach -> {
                    int handle = client.handles.get(detach.getHandle());
                    if (client.attached[handle]) {
                        client.attached[handle] = false;
                        say(client, new Detach().setHandle(handle).setClosed(true));
                    }
                }
                default -> {}
            }
        }
    }

    private void say(Client client, Object performative) {
        client.peer.wire.receive(Amqp10TestFrames.frame(0, performative));
    }

    private void transfer(Client client, boolean resumes, long number, String to) {
        byte[] address = Amqp10TestFrames.encode(new Properties().setTo(to));
        Transfer transfer = Amqp10TestPeer.transfer(SENDER, client.nextId++)
                .setDeliveryTag(tag(number).asByteArray())
                .setResume(resumes);
        client.peer.wire.receive(Amqp10TestFrames.frame(0, transfer,
                Amqp10TestFrames.join(address, Amqp10TestPeer.message("" + number))));
    }

    private void step(Client client, SplittableRandom random) {
        int handle = random.nextInt(2);
        switch (random.nextInt(8)) {
            case 0, 1 -> {
                if (!client.attached[handle]) {
                    client.attached[handle] = true;
                    client.unanswered[handle]++;
                    say(client, attach(handle));
                }
            }
            case 2 -> {
                if (client.attached[handle]) {
                    client.attached[handle] = false;
                    say(client, new Detach().setHandle(handle).setClosed(random.nextInt(4) == 0));
                }
            }
            case 3, 4 -> {
                if (client.attached[SENDER] && client.unanswered[SENDER] == 0) {
                    boolean resumes = lastTag > 0 && random.nextInt(4) == 0;
                    transfer(client, resumes, resumes ? random.nextLong(Math.max(0, lastTag - 20), lastTag) : lastTag++,
                            random.nextBoolean() ? "q" : "full");
                }
            }
            case 5 -> {
                if (client.attached[RECEIVER]) {
                    say(client, Amqp10TestPeer.credit(RECEIVER, 0, random.nextInt(1, 20)));
                }
            }
            default -> say(client, Amqp10TestPeer.settle(
                    random.nextBoolean() ? Role.RECEIVER : Role.SENDER, 0, random.nextInt(20), Accepted.getInstance()));
        }
    }

    private static void cut(Client client) {
        client.peer.wire.abort();
        client.peer.loop.run(client.peer.session::closed);
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void shouldNeitherHangNorLeak(int seed) {
        SplittableRandom random = new SplittableRandom(seed);
        ArrayDeque<Client> spare = new ArrayDeque<>();
        for (int i = 0; i < 12; i++) {
            spare.add(new Client(Amqp10TestPeer.connected(lab, i % 2)));
        }
        List<Client> clients = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            clients.add(spare.poll());
        }
        Amqp10TestPeer drain = Amqp10TestPeer.connected(lab, 0);
        drain.send(Amqp10TestPeer.receiver(7, "drain", "full"));
        drain.send(Amqp10TestPeer.credit(7, 0, 1_000));
        for (int step = 0; step < 200; step++) {
            int index = random.nextInt(clients.size());
            Client client = clients.get(index);
            if (!spare.isEmpty() && random.nextInt(20) == 0) {
                cut(client);
                clients.set(index, spare.poll());
            } else if (!client.peer.wire.ended()) {
                step(client, random);
            }
            if (random.nextInt(10) == 0) {
                drain.wire.receive(Amqp10TestFrames.frame(
                        0, Amqp10TestPeer.settle(Role.RECEIVER, 0, random.nextInt(60), Accepted.getInstance())));
            }
            for (int turns = random.nextInt(4); turns > 0; turns--) {
                var loop = lab.loops.get(random.nextInt(2));
                if (loop.isReady()) {
                    loop.runIteration();
                }
            }
            clients.forEach(this::read);
        }
        for (int i = 0; i < 10; i++) {
            lab.loops.runAll(random);
            clients.forEach(this::read);
        }
        for (Client client : clients) {
            if (!client.peer.wire.ended()) {
                assertThat(client.unanswered).as("attaches without a response").containsOnly(0);
            }
        }
        clients.forEach(LinkRegistryRaceIT::cut);
        spare.forEach(LinkRegistryRaceIT::cut);
        lab.loops.runAll(random);
        Amqp10TestPeer last = Amqp10TestPeer.connected(lab, 0);
        for (int handle : new int[] {RECEIVER, SENDER}) {
            last.send(attach(handle).setUnsettled((Map<Binary, DeliveryState>) null));
            last.expect(Attach.class);
            last.send(new Detach().setHandle(handle).setClosed(true));
            last.expect(Detach.class);
        }
        last.dropConnection();
        drain.dropConnection();
        lab.deleteQueue("q");
        lab.deleteQueue("full");
        var counters = lab.counters();
        assertThat(counters.unsettledMessages()).isZero();
        assertThat(counters.consumers()).isZero();
        assertThat(counters.connections()).isZero();
        assertThat(counters.parkedMessages()).isZero();
        assertThat(counters.messageBytes()).isZero();
    }
}
