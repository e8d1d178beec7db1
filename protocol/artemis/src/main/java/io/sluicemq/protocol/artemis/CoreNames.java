package io.sluicemq.protocol.artemis;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.consumer.ConsumerOperations;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.api.topology.TopologyOperations;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.artemis.message.CoreDialect;
import io.sluicemq.protocol.artemis.message.CoreHeader;
import io.sluicemq.protocol.artemis.message.IncomingCoreMessage;
import io.sluicemq.protocol.common.address.AddressResolver;
import io.sluicemq.protocol.common.address.JmsDestination;
import io.sluicemq.protocol.common.address.PublishDestination;
import io.sluicemq.protocol.common.address.SubscriptionIdentity;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Maps one connection's Core addresses and queue names to the broker's queues and topics; see docs/protocols/core.md.
 */
@LoopOwned
final class CoreNames {
    /** Keeps client-chosen names, which need only the read permission on a topic, apart from ordinary queues. */
    static final String TEMPORARY_SUBSCRIPTION = "temporary-subscription:";

    static final String NON_DURABLE = "nonDurable.";

    private static final String SEPARATOR = "::";

    /** The clients name temporary destinations with a UUID. */
    private static final Pattern GENERATED = Pattern.compile("\\p{XDigit}{8}(?:-\\p{XDigit}{4}){4}\\p{XDigit}{8}");

    private static final int GENERATED_LENGTH = 36;

    /** Precedes the UUID in a temporary queue's ID. The broker's own names never have a colon. */
    static final String CLIENT_CHOSEN = "core:";

    final AddressResolver resolver;

    private final BrokerSession session;
    private final AddressOperations addresses;
    private final CoreDialect dialect;

    private boolean jms;
    private boolean usesPrefixes;

    CoreNames(BrokerSession session, CoreDialect dialect, boolean autoCreateQueues) {
        this.session = session;
        this.addresses = session.addresses();
        this.dialect = dialect;
        this.resolver = new AddressResolver(session, autoCreateQueues);
        this.usesPrefixes = dialect == CoreDialect.HORNETQ;
    }

    void onJmsSession() {
        jms = true;
    }

    boolean isJms() {
        return jms;
    }

    static boolean isManagementAddress(String address) {
        return address.endsWith("activemq.management") || address.endsWith("hornetq.management");
    }

    /** Returns null for an address without a prefix. The client then also receives addresses without prefixes. */
    @Nullable
    JmsDestination parseAddress(String address) {
        JmsDestination destination = CoreDialect.HORNETQ.parse(address);
        usesPrefixes = destination != null;
        return destination;
    }

    static String withoutPrefix(String name) {
        return CoreDialect.HORNETQ.parse(name) instanceof JmsDestination destination ? destination.name() : name;
    }

    /** Returns the part of {@code address::queue} before the separator, or the whole name. */
    static String addressPart(String name) {
        int at = name.indexOf(SEPARATOR);
        return at < 0 ? name : name.substring(0, at);
    }

    static String queuePart(String name) {
        int at = name.indexOf(SEPARATOR);
        return at < 0 ? name : name.substring(at + SEPARATOR.length());
    }

    /** Returns the address under which this client knows a destination. */
    String addressOf(JmsDestination destination) {
        JmsDestination known = destination;
        if (destination.topic() && destination.name().startsWith(TopologyOperations.TEMPORARY_TOPIC_PREFIX)) {
            Matcher id = GENERATED.matcher(destination.name());
            boolean local = id.find() && addresses.temporaryTopicName(id.group()).equals(destination.name());
            known = new JmsDestination(local ? id.group() : destination.name(), true, true);
        } else if (!destination.topic() && addresses.queueSpec(destination.name()) instanceof QueueSpec queue) {
            Matcher id = GENERATED.matcher(queue.name());
            boolean local = queue.exclusive() && id.find() && queueName(id.group()).equals(queue.name());
            known = new JmsDestination(local ? id.group() : queue.name(), false, queue.exclusive());
        }
        return usesPrefixes || (jms && dialect == CoreDialect.HORNETQ)
                ? CoreDialect.HORNETQ.prefixed(known)
                : known.name();
    }

    // ---- queues

    /** Gives a temporary queue's UUID the form of a generated name, which links recognize. */
    private String temporaryQueueName(String name) {
        return isGenerated(name) ? addresses.temporaryQueueName(CLIENT_CHOSEN + name) : name;
    }

    static boolean isGenerated(String name) {
        return name.length() == GENERATED_LENGTH && GENERATED.matcher(name).matches();
    }

    /** Returns the broker's name of a queue. A temporary queue never hides an ordinary one. */
    private String queueName(String name) {
        if (name.length() != GENERATED_LENGTH || addresses.queueExists(name)) {
            return name;
        }
        String temporary = temporaryQueueName(name);
        return addresses.queueExists(temporary) ? temporary : name;
    }

    /** Returns the queue or subscription with a Core name, which may be fully qualified, or null. */
    @Nullable
    QueueSpec findQueue(String coreName) {
        String name = withoutPrefix(coreName);
        QueueSpec queue = addresses.queueSpec(queueName(name));
        if (queue != null) {
            return queue;
        }
        String simple = queuePart(name);
        for (String candidate : List.of(queueName(simple), TEMPORARY_SUBSCRIPTION + simple,
                subscription(simple).queueName())) {
            if (addresses.queueSpec(candidate) instanceof QueueSpec found
                    && (simple.equals(coreName) || belongsTo(found, addressPart(name)))) {
                return found;
            }
        }
        return null;
    }

    private boolean belongsTo(QueueSpec queue, String address) {
        return queue.name().equals(queueName(address)) || subscribers(address).contains(queue);
    }

    /** Parses {@code [nonDurable.][clientId.]name}, in whose parts a backslash escapes the next character. */
    static SubscriptionIdentity subscription(String name) {
        boolean durable = !name.startsWith(NON_DURABLE);
        String clientId = null;
        StringBuilder part = new StringBuilder();
        boolean escaped = false;
        for (int i = durable ? 0 : NON_DURABLE.length(); i < name.length(); i++) {
            char next = name.charAt(i);
            if (!escaped && next == '.' && clientId == null) {
                clientId = part.toString();
                part.setLength(0);
            } else if (escaped || next != '\\') {
                part.append(next);
            }
            escaped = !escaped && next == '\\';
        }
        return new SubscriptionIdentity(clientId, part.toString(), durable);
    }

    /** Returns whether the name is a reply address that is not a queue of this broker. */
    boolean isReplyAddress(String name) {
        return name.startsWith(ConsumerOperations.ReplyAddress.PREFIX) || addresses.isRemote(name);
    }

    // ---- topics

    /** Returns the broker's name of a topic, which differs for a temporary topic that exists. */
    String topicName(String name) {
        String temporary = name.length() == GENERATED_LENGTH ? addresses.temporaryTopicName(name) : null;
        return temporary != null && resolver.exchangeExists(temporary) ? temporary : name;
    }

    List<QueueSpec> subscribers(String topic) {
        return PublishDestination.fits(topic) ? addresses.subscribers(topicName(topic)) : List.of();
    }

    List<QueueSpec> anycastQueues(String address) {
        return subscribers(address).stream().filter(queue -> queue.arguments().containsKey(CoreQueueRequest.ANYCAST))
                .toList();
    }

    /** Adds {@link CoreHeader#REPLY_NAME} where it is needed. */
    IncomingCoreMessage qualifyReplyTo(IncomingCoreMessage message) {
        if (message.header().property(CoreHeader.REPLY_TO) instanceof String address) {
            JmsDestination to = CoreDialect.ARTEMIS.parse(address);
            String name = to == null ? address : to.name();
            String full = to != null && to.topic() ? resolver.brokerName(to) : queueName(name);
            if (!full.equals(name)) {
                return new IncomingCoreMessage(
                        message.address(), message.header().withProperty(CoreHeader.REPLY_NAME, full), message.body());
            }
        }
        return message;
    }

    // ---- producers

    /**
     * Returns a message's destination, or null if it needs {@link #resolve}.
     *
     * @param prefixed the result of {@link #parseAddress}
     * @param turn selects among several anycast queues
     */
    @Nullable
    PublishDestination route(String address, @Nullable JmsDestination prefixed, byte routingType, long turn) {
        String name = prefixed == null ? address : prefixed.name();
        boolean multicast = prefixed == null ? routingType == CoreHeader.MULTICAST : prefixed.topic();
        boolean anycast = prefixed == null ? routingType == CoreHeader.ANYCAST : !prefixed.topic();
        if (!multicast
                && addresses.queueSpec(queueName(name)) instanceof QueueSpec queue
                && (anycast || !queue.arguments().containsKey(QueueSpec.SUBSCRIPTION_TOPIC))) {
            return PublishDestination.queue(queue.name());
        }
        if (name.contains(SEPARATOR)) {
            return findQueue(name) instanceof QueueSpec queue ? PublishDestination.queue(queue.name()) : null;
        }
        if (name.isEmpty() || !PublishDestination.fits(name) || isManagementAddress(name)) {
            return null;
        }
        if (!multicast && !name.startsWith(TopologyOperations.TEMPORARY_TOPIC_PREFIX)) {
            List<QueueSpec> queues = anycastQueues(name);
            if (!queues.isEmpty()) {
                return PublishDestination.queue(queues.get(Math.floorMod(turn, queues.size())).name());
            } else if (anycast || isReplyAddress(name)) {
                return null;
            }
        }
        AddressOperations.TopicRoute topic = addresses.topic(topicName(name));
        return prefixed != null && prefixed.temporary() && topic.routingKey() != null
                ? null
                : new PublishDestination(topic.exchange(), topic.routingKey(),
                        PublishDestination.UnroutableOutcome.ACCEPTED);
    }

    /** Creates a missing queue or reports why there is none. A deleted temporary queue is not created again. */
    void resolve(String address, Callback<PublishDestination> callback) {
        JmsDestination bare = new JmsDestination(address, false, GENERATED.matcher(address).matches());
        resolver.resolve(Objects.requireNonNullElse(CoreDialect.HORNETQ.parse(address), bare), callback);
    }

    BrokerError notFound(String queue) {
        return new BrokerError.NotFound(BrokerError.Kind.QUEUE, queue, session.virtualHost());
    }
}
