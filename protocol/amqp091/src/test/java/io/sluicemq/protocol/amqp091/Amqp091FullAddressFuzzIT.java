package io.sluicemq.protocol.amqp091;

import static io.sluicemq.protocol.amqp091.BlockedTestPublisher.KIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.producer.BlockedReason;
import io.sluicemq.api.producer.UncooperativeProducerAction;
import io.sluicemq.protocol.amqp091.BlockedTestPublisher.Kind;
import io.sluicemq.protocol.amqp091.codec.RawFrames;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.Tag;

/** No sequence of publishes, closes, opens and freed capacity loses a message, repeats a notification or leaks. */
@Tag("full")
class Amqp091FullAddressFuzzIT {

    private static final int MAX_BYTES = 100 * KIB;

    /** One generated action; not all actions use the channel. */
    private record Action(String type, int channel, int count, int bytes) {}

    @Provide
    Arbitrary<List<Action>> moves() {
        Arbitrary<String> type = Arbitraries.frequency(
                net.jqwik.api.Tuple.of(6, "publish"),
                net.jqwik.api.Tuple.of(1, "publish elsewhere"),
                net.jqwik.api.Tuple.of(4, "store"),
                net.jqwik.api.Tuple.of(1, "store all"),
                net.jqwik.api.Tuple.of(4, "wait"),
                net.jqwik.api.Tuple.of(1, "wait for long"),
                net.jqwik.api.Tuple.of(1, "reopen"));
        return Combinators.combine(
                type,
                Arbitraries.integers().between(1, 2),
                Arbitraries.integers().between(1, 40),
                Arbitraries.of(1, 500, 8 * KIB, MAX_BYTES))
                .as(Action::new)
                .list()
                .ofMinSize(1)
                .ofMaxSize(40);
    }

    @Property(tries = 300)
    void shouldLoseNoMessageAndNotifyExactlyOnce(
            @ForAll Kind kind, @ForAll boolean closesChannel, @ForAll("moves") List<Action> moves) {
        BlockedTestPublisher client = new BlockedTestPublisher(kind);
        client.broker.fairShareBytes = 512 * KIB;
        client.broker.full.put("q", new BlockedReason("q", "/", "max-size-bytes 1000",
                closesChannel ? UncooperativeProducerAction.CLOSE_CHANNEL : UncooperativeProducerAction.PAUSE));
        boolean obeys = kind.ordinal() <= Kind.QPID_JMS.ordinal();
        long allowance = obeys ? 512 * KIB : 256 * KIB;
        ClientState state = new ClientState();
        for (Action move : moves) {
            switch (state.closing.contains(move.channel) ? "wait" : move.type) {
                case "publish" -> client.publish(move.channel, "q", move.count, move.bytes);
                case "publish elsewhere" -> client.publish(move.channel, "other", move.count, move.bytes);
                case "store" -> client.broker.store(Math.min(client.broker.parked.size(), move.count));
                case "store all" -> client.broker.storeAll();
                case "wait" -> client.millis(move.count * 100L);
                case "wait for long" -> client.seconds(30);
                default -> {
                    if (state.closing.add(move.channel)) {
                        client.peer.send(RawFrames.channelClose(move.channel, 200, ""));
                    }
                }
            }
            assertThat(client.broker.parkedBytes()).isLessThanOrEqualTo(4 * allowance + 2 * MAX_BYTES);
            applyNotifications(client, state);
        }
        client.broker.full.clear();
        for (int i = 0; i < 50 && (i < 2 || !client.broker.parked.isEmpty()); i++) {
            client.broker.storeAll();
            client.millis(500);
            applyNotifications(client, state);
        }
        assertThat(client.broker.parked).isEmpty();
        assertThat(client.peer.wire.paused).isFalse();
        assertThat(client.peer.wire.unconsumedBytes()).isZero();
        assertThat(client.loop.pendingTimers()).isZero();
        assertThat(state.blocked).isFalse();
        assertThat(state.stopped).isEmpty();
        assertThat(client.broker.channels).isEqualTo(2);
        assertThat(state.closes).isLessThanOrEqualTo(closesChannel ? Integer.MAX_VALUE : 0);
    }

    /** The client's view of the flow state. Every notification must change it. */
    private static final class ClientState {
        final Set<Integer> stopped = new HashSet<>();
        final Set<Integer> closing = new HashSet<>();
        boolean blocked;
        int closes;
    }

    /** Applies received notifications and reopens closed channels. */
    private static void applyNotifications(BlockedTestPublisher client, ClientState state) {
        List<Integer> open = new ArrayList<>();
        for (String told : client.notifications()) {
            int channel = told.charAt(told.length() - 1) - '0';
            if (told.startsWith("stop")) {
                assertThat(state.stopped.add(channel)).as(told).isTrue();
            } else if (told.startsWith("go")) {
                assertThat(state.stopped.remove(channel)).as(told).isTrue();
            } else if (told.startsWith("blocked") || told.equals("unblocked")) {
                assertThat(state.blocked).isEqualTo(told.equals("unblocked"));
                state.blocked = !state.blocked;
            } else if (told.startsWith("close-ok")) {
                assertThat(state.closing.remove(channel)).as(told).isTrue();
                state.stopped.remove(channel);
                open.add(channel);
            } else if (!told.startsWith("opened")) {
                assertThat(told).startsWith("closed, 506");
                state.stopped.remove(channel);
                state.closes++;
                client.peer.send(RawFrames.channelCloseOk(channel));
                if (!state.closing.contains(channel)) {
                    open.add(channel);
                }
            }
        }
        open.forEach(channel -> client.peer.send(RawFrames.channelOpen(channel)));
    }
}
