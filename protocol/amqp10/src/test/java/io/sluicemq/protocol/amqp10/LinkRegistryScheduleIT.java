package io.sluicemq.protocol.amqp10;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames.Frame;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.apache.qpid.protonj2.types.Binary;
import org.apache.qpid.protonj2.types.messaging.Accepted;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.messaging.TerminusExpiryPolicy;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.apache.qpid.protonj2.types.transport.Detach;
import org.apache.qpid.protonj2.types.transport.Role;
import org.apache.qpid.protonj2.types.transport.Transfer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Connections attach, steal, detach and lose a receiving link in random order. Each message is consumed once. */
@Tag("full")
class LinkRegistryScheduleIT {

    private static final int MESSAGES = 40;

    static List<Integer> seeds() {
        return IntStream.range(0, 200).boxed().toList();
    }

    /** One connection's view of the link. */
    private static final class Client {
        Amqp10TestPeer peer;
        boolean attached;
        /** The tags of unsettled deliveries by delivery-id. */
        final Map<Long, Long> held = new HashMap<>();
    }

    private final Amqp10BrokerFixture lab = new Amqp10BrokerFixture();
    /** The link's unsettled tags across all connections. */
    private final Map<Long, String> unsettled = new HashMap<>();
    private final Set<String> done = new HashSet<>();

    private static Attach attach(Map<Long, String> unsettled) {
        Map<Binary, DeliveryState> map = new HashMap<>();
        for (long tag : unsettled.keySet()) {
            map.put(new Binary(ByteBuffer.allocate(Long.BYTES).putLong(tag).array()), null);
        }
        return Amqp10TestPeer.receiver(0, "r", null)
                .setSource(new Source().setAddress("q").setExpiryPolicy(TerminusExpiryPolicy.NEVER))
                .setUnsettled(map);
    }

    private void read(Client client) {
        for (Frame frame : client.peer.frames()) {
            switch (frame.performative()) {
                case Transfer transfer -> {
                    long tag = ByteBuffer.wrap(transfer.getDeliveryTag().tagBytes()).getLong();
                    String text = Amqp10TestPeer.text(frame.payload());
                    assertThat(transfer.getResume()).isFalse();
                    assertThat(unsettled.put(tag, text)).as("a tag that is in use").isNull();
                    client.held.put(transfer.getDeliveryId(), tag);
                }
                case Detach detach -> {
                    client.attached = false;
                    client.held.clear();
                    client.peer.send(new Detach().setHandle(0).setClosed(true));
                }
                case Attach answer -> {
                    assertThat(answer.getUnsettled()).isNull();
                    unsettled.clear();
                }
                default -> {}
            }
        }
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void shouldNeitherLoseNorLeakMessages(int seed) {
        SplittableRandom random = new SplittableRandom(seed);
        Amqp10TestPeer publisher = Amqp10TestPeer.opened(lab, 1, Amqp10BrokerFixture.OPTIONS,
                Amqp10TestPeer.open().setContainerId("publisher"));
        publisher.begin(0);
        publisher.attachSender(0, "q");
        for (int i = 0; i < MESSAGES; i++) {
            publisher.send(Amqp10TestPeer.send(0, i, "" + i));
        }
        publisher.dropConnection();
        List<Client> clients = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            Client client = new Client();
            client.peer = Amqp10TestPeer.connected(lab, i % 2);
            clients.add(client);
        }
        for (int step = 0; step < 120; step++) {
            int index = random.nextInt(clients.size());
            Client client = clients.get(index);
            switch (random.nextInt(6)) {
                case 0 -> {
                    client.peer.dropConnection();
                    client.peer = Amqp10TestPeer.connected(lab, random.nextInt(2));
                    client.attached = false;
                    client.held.clear();
                }
                case 1 -> {
                    if (client.attached) {
                        client.peer.send(new Detach().setHandle(0));
                        client.attached = false;
                        client.held.clear();
                    }
                }
                case 2 -> {
                    if (!client.attached) {
                        client.peer.send(attach(unsettled));
                        client.attached = true;
                        clients.forEach(this::read); // including the previous owner
                    }
                }
                case 3 -> {
                    if (client.attached) {
                        client.peer.send(Amqp10TestPeer.credit(0, 0, random.nextInt(1, 60)));
                    }
                }
                default -> {
                    List<Long> ids = new ArrayList<>(client.held.keySet());
                    if (!ids.isEmpty()) {
                        long id = ids.get(random.nextInt(ids.size()));
                        assertThat(done.add(unsettled.remove(client.held.remove(id)))).as("once").isTrue();
                        client.peer.send(Amqp10TestPeer.settle(Role.RECEIVER, id, id, Accepted.getInstance()));
                    }
                }
            }
            read(client);
        }
        clients.forEach(each -> each.peer.dropConnection());
        Amqp10TestPeer last = Amqp10TestPeer.connected(lab, 0);
        last.send(attach(Map.of()));
        last.expect(Attach.class);
        last.send(new Detach().setHandle(0).setClosed(true));
        last.expect(Detach.class);
        last.dropConnection();
        var counters = lab.counters();
        assertThat(counters.unsettledMessages()).isZero();
        assertThat(counters.readyMessages()).isEqualTo(MESSAGES - done.size());
        assertThat(counters.consumers()).isZero();
        assertThat(counters.connections()).isZero();
    }
}
