package io.sluicemq.protocol.openwire;

import io.sluicemq.api.auth.Permission;
import io.sluicemq.api.session.ConnectionMemory;
import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.address.DestinationSyntax;
import io.sluicemq.protocol.common.address.JmsDestination;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.AddConsumer;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.RemoveResource;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.SessionMemberId;
import io.sluicemq.protocol.openwire.codec.OpenWireFrames;
import io.sluicemq.protocol.openwire.codec.OpenWireHeader;
import io.sluicemq.protocol.openwire.codec.OpenWireType;
import io.sluicemq.protocol.openwire.codec.OpenWireWriter;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedSet;
import org.jspecify.annotations.Nullable;

/**
 * Announces temporary destinations, because the client refuses to send to one that was not announced. Anyone who
 * knows such a name may use it, so another user without write permission for it learns it only as a reply-to.
 */
@LoopOwned
final class DestinationAdvisories {
    private static final JmsDestination QUEUES = new JmsDestination("ActiveMQ.Advisory.TempQueue", true, false);
    private static final JmsDestination TOPICS = new JmsDestination("ActiveMQ.Advisory.TempTopic", true, false);
    private static final int MAX_SUBSCRIBERS = 16;
    private static final int MAX_REPLY_NAMES = 256;

    /** An upper estimate of an advisory's size in the output buffer. */
    private static final int ADVISORY_BYTES = 1024;

    private final OpenWireConnection connection;
    private final OpenWireDestinations destinations;
    private final Map<SessionMemberId, AdvisorySubscriber> subscribers = new HashMap<>();
    private long sequence;
    private long backlogBytes;

    DestinationAdvisories(OpenWireConnection connection, OpenWireDestinations destinations) {
        this.connection = connection;
        this.destinations = destinations;
    }

    static boolean serves(JmsDestination destination) {
        List<JmsDestination> parts = DestinationSyntax.parts(destination);
        return !parts.isEmpty() && List.of(QUEUES, TOPICS).containsAll(parts);
    }

    boolean contains(SessionMemberId id) {
        return subscribers.containsKey(id);
    }

    void add(AddConsumer command, CommandSteps steps) {
        if (subscribers.size() >= MAX_SUBSCRIBERS) {
            steps.fail(OpenWireError.limit("limit of " + MAX_SUBSCRIBERS + " advisory consumers reached"));
        } else if (!contains(command.id())) {
            subscribers.put(command.id(), new AdvisorySubscriber(command, steps.add()));
        }
    }

    void remove(RemoveResource remove) {
        for (SessionMemberId id : List.copyOf(subscribers.keySet())) {
            boolean removed = remove.type() == OpenWireType.SESSION_ID
                    ? id.session() == remove.id().session()
                    : remove.type() == OpenWireType.CONSUMER_ID && id.equals(remove.id());
            if (removed) {
                Objects.requireNonNull(subscribers.remove(id)).stop.run();
            }
        }
    }

    void release() {
        subscribers.values().forEach(subscriber -> subscriber.stop.run());
        subscribers.clear();
    }

    /** Precedes a message with this reply-to. Only the client's internal consumer, in session -1, needs it. */
    void announce(JmsDestination replyTo) {
        subscribers.forEach((id, subscriber) -> {
            if (id.session() < 0 && !replyTo.equals(subscriber.announced) && destinations.exists(replyTo)) {
                subscriber.send(replyTo, true);
                subscriber.replyNames.addLast(replyTo.name().hashCode());
                if (subscriber.replyNames.size() > MAX_REPLY_NAMES) {
                    subscriber.replyNames.removeFirst();
                }
            }
        });
    }

    /** Advisories have no credit, so those that the client does not read count as connection memory. */
    private void chargeBacklog() {
        ConnectionMemory memory = connection.session().connectionMemory();
        if (memory.reserve(ADVISORY_BYTES) != null) {
            connection.fail("unread advisories exceed the limit on connection memory");
            return;
        }
        backlogBytes += ADVISORY_BYTES;
        if (backlogBytes == ADVISORY_BYTES) {
            connection.output().whenWritable(() -> {
                memory.adjust(-backlogBytes);
                backlogBytes = 0;
            });
        }
    }

    private static boolean isTemporary(String name) {
        return (name.startsWith(OpenWireDestinations.temporaryPrefix(false))
                || name.startsWith(OpenWireDestinations.temporaryPrefix(true)))
                && OpenWireHeader.isReadable(name);
    }

    private final class AdvisorySubscriber implements AddressOperations.DestinationListener {
        private final byte[] id;
        private final List<JmsDestination> topics;
        private final Runnable stop;

        /** The hashes of the latest reply-to names. A send to an older one that was deleted fails in the broker. */
        private final SequencedSet<Integer> replyNames = new LinkedHashSet<>(0);

        private @Nullable JmsDestination announced;

        AdvisorySubscriber(AddConsumer command, Runnable listed) {
            id = new OpenWireWriter().consumerId(connection.handshake().connectionId(), command.id()).toBytes();
            topics = DestinationSyntax.parts(command.destination());
            stop = connection.session().addresses().watchDestinations(DestinationAdvisories::isTemporary, this, listed);
        }

        /** A client creates a deleted name again after a failover, so only clients that know it are told. */
        @Override
        public void onChanged(String name, boolean topic, boolean exists) {
            JmsDestination destination = new JmsDestination(name, topic, true);
            if ((!exists && replyNames.remove(name.hashCode()))
                    || connection.handshake().isGranted(Permission.WRITE, name)
                    || !destinations.toClient(destination).equals(destination)) {
                send(destination, exists);
                if (!connection.output().isWritable()) {
                    chargeBacklog();
                }
            }
        }

        void send(JmsDestination destination, boolean exists) {
            JmsDestination topic = destination.topic() ? TOPICS : QUEUES;
            if (topics.contains(topic)) {
                announced = exists ? destination : null;
                connection.send(OpenWireFrames.advisory(
                        id, topic, connection.firstDeliveryId(), ++sequence, destinations.toClient(destination),
                        exists, connection.handshake().isLegacy()));
            }
        }
    }
}
