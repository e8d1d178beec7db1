package io.sluicemq.protocol.openwire;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.auth.Permission;
import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.address.DestinationSyntax;
import io.sluicemq.protocol.common.address.JmsDestination;
import io.sluicemq.protocol.common.address.JmsSourceResolver;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.AddConsumer;
import io.sluicemq.protocol.openwire.codec.OpenWireHeader;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Subscribes a consumer to every queue that its destination stands for, including those that match a wildcard later. */
@LoopOwned
final class ConsumerOpener {
    private final OpenWireConnection connection;
    private final BrokerSession session;
    private final OpenWireDestinations destinations;
    private final OpenWireConsumer consumer;
    private final AddConsumer command;
    private @Nullable MessageFilter selector;

    /** The steps of the ConsumerInfo, while the queues that match a wildcard are being listed. */
    private @Nullable CommandSteps listing;

    ConsumerOpener(OpenWireConnection connection, OpenWireConsumer consumer, AddConsumer command) {
        this.connection = connection;
        this.session = connection.session();
        this.destinations = connection.dispatcher().destinations();
        this.consumer = consumer;
        this.command = command;
    }

    void open(CommandSteps steps) {
        if (command.network()) {
            steps.fail(OpenWireError.unsupported("consumer.networkSubscription or consumer.additionalPredicate"));
            return;
        }
        try {
            selector =
                    command.selector().isBlank() ? null : connection.settings().selectors().apply(command.selector());
        } catch (IllegalArgumentException e) {
            steps.fail(OpenWireError.invalidSelector(String.valueOf(e.getMessage())));
            return;
        }
        List<JmsDestination> parts = OpenWireDestinations.parts(command.destination(), steps);
        if (command.subscription() != null && parts.size() > 1) {
            steps.fail(OpenWireError.unsupported("a durable subscription to a composite destination"));
            return;
        }
        List<Predicate<String>> wildcards = new ArrayList<>();
        for (JmsDestination part : parts) {
            if (!part.topic()
                    && DestinationSyntax.isWildcard(part.name())
                    && !session.addresses().isVirtualTopicQueue(part.name())) {
                wildcards.add(DestinationSyntax.matcher(part.name()));
            } else if (destinations.checkOwner(part, steps)) {
                openPart(part, steps);
            }
        }
        if (!wildcards.isEmpty()) {
            watch(wildcards, steps);
        }
    }

    private void openPart(JmsDestination part, CommandSteps steps) {
        JmsDestination target = part.topic() && !part.temporary()
                ? new JmsDestination(DestinationSyntax.toBindingKey(part.name()), true, false)
                : destinations.toBroker(part);
        JmsSourceResolver.Request request = new JmsSourceResolver.Request(
                target,
                command.subscription() instanceof String name ? destinations.subscription(name) : null,
                false,
                selector,
                command.noLocal() ? connection.handshake().clientId() : null);
        new JmsSourceResolver(session, destinations.resolver())
                .maxPending(command.maxPending())
                .open(request, steps.then(source -> subscribe(part, source, false, steps.then(_ -> {}))));
    }

    private void subscribe(
            JmsDestination part, JmsSourceResolver.Source source, boolean optional, Callback<ConsumerHandle> callback) {
        ConsumerSpec spec = new ConsumerSpec(
                source.queue(),
                connection.handshake().connectionId() + ":" + command.id(),
                command.browser(),
                source.exclusive(),
                false,
                0,
                ConsumerSpec.CreditMode.LIMIT,
                command.priority(),
                command.browser(),
                source.filter(),
                command.exclusive() ? Map.of(ConsumerSpec.SINGLE_ACTIVE, true) : Map.of());
        new ConsumerSource(connection, consumer, part, source, optional).open(spec, callback);
    }

    private void watch(List<Predicate<String>> wildcards, CommandSteps steps) {
        // The watch retains the command and its parsed form, even while no queue matches.
        long bytes = 64L * (command.destination().name().length() + command.selector().length())
                + 2L * String.valueOf(command.subscription()).length();
        if (session.connectionMemory().reserve(bytes) instanceof BrokerError refusal) {
            steps.fail(refusal);
            return;
        }
        listing = steps;
        Runnable listed = steps.add();
        Predicate<String> names = name -> !name.startsWith("amq.")
                && OpenWireHeader.isReadable(name)
                && wildcards.stream().anyMatch(wildcard -> wildcard.test(name));
        Runnable stop = session.addresses().watchDestinations(names, this::onChanged, () -> {
            listing = null;
            listed.run();
        });
        consumer.onClose(() -> {
            stop.run();
            session.connectionMemory().adjust(-bytes);
        });
    }

    /** A wildcard skips the queues that the user may not read or that another client has locked. */
    private void onChanged(String queue, boolean topic, boolean exists) {
        if (topic || !exists || !connection.handshake().isGranted(Permission.READ, queue)) {
            return;
        }
        Runnable done = listing == null ? () -> {} : listing.add();
        subscribe(
                new JmsDestination(queue, false, false),
                new JmsSourceResolver.Source(queue, false, selector, false),
                true,
                Callback.of(_ -> done.run(), error -> {
                    if (error instanceof BrokerError.LimitReached || error instanceof BrokerError.Overloaded) {
                        connection.notifyListener(OpenWireError.of(error));
                    }
                    done.run();
                }));
    }
}
