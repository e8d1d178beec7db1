package io.sluicemq.campaign.noisy;

import io.sluicemq.campaign.noisy.DeviceConnection.Protocol;
import io.sluicemq.campaign.noisy.DeviceConnection.Transport;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;

/** One to three kinds of misbehavior that overlap. The seed determines them. */
record ExhaustionPlan(long seed, List<Noise> noises) {

    /** In the order in which they start. The last uses up its application's share of the disk. */
    enum Kind {
        STALLED_READERS,
        SILENT_SOCKETS,
        UNFINISHED_LOGINS,
        IDLE_HTTP_SOCKETS,
        RECONNECT_STORM,
        OLD_PASSWORD,
        FLOOD,
        LEAKED_QUEUES,
        /** A user who may only read subscribes to all topics, including that of a bystander. */
        TEMPORARY_READER,
        DEAD_LETTER_TOPOLOGY,
        ABANDONED_SUBSCRIPTION
    }

    /** @param connections the maximum, for the kinds that hold connections open */
    record Noise(Kind kind, Protocol protocol, Transport transport, int connections) {

        @Override
        public String toString() {
            return switch (kind) {
                case IDLE_HTTP_SOCKETS -> connections + " " + kind;
                case STALLED_READERS, SILENT_SOCKETS, UNFINISHED_LOGINS ->
                    connections + " " + kind + " " + protocol + "/" + transport;
                case LEAKED_QUEUES, DEAD_LETTER_TOPOLOGY -> kind.toString();
                default -> kind + " " + protocol + "/" + transport;
            };
        }
    }

    /** Any eleven consecutive seeds include every kind. */
    static ExhaustionPlan of(long seed) {
        SplittableRandom random = new SplittableRandom(seed);
        Set<Kind> kinds = EnumSet.of(Kind.values()[Math.floorMod(seed, Kind.values().length)]);
        for (int more = random.nextInt(3); more > 0; more--) {
            kinds.add(pick(random, Kind.values()));
        }
        List<Noise> noises = new ArrayList<>();
        for (Kind kind : kinds) {
            Transport transport = pick(random, Transport.values());
            int most = switch (kind) {
                case IDLE_HTTP_SOCKETS -> 600;
                // A TLS handshake takes milliseconds.
                case STALLED_READERS -> transport.isEncrypted() ? 300 : 1500;
                default -> transport.isEncrypted() ? 300 : 3500;
            };
            noises.add(new Noise(kind, pick(random, Protocol.values()), transport,
                    random.nextBoolean() ? most : most / 5));
        }
        return new ExhaustionPlan(seed, List.copyOf(noises));
    }

    private static <T> T pick(SplittableRandom random, T[] choices) {
        return choices[random.nextInt(choices.length)];
    }
}
