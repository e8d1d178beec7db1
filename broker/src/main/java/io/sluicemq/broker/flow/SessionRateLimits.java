package io.sluicemq.broker.flow;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.session.Broker.SessionSpec;
import io.sluicemq.api.session.SessionListener;
import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.observe.metrics.LoopCounters;
import io.sluicemq.broker.resource.capacity.AddressRateLimits;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.resource.capacity.PublishRateLimit;
import io.sluicemq.broker.routing.MessageRouter;
import java.util.LinkedHashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Finds the rate limits that apply to a session's messages: those of their addresses, its user and its virtual host. */
@LoopOwned
public final class SessionRateLimits {
    private final Loop loop;
    private final LoopCounters counters;
    private final RoutingView host;
    private final PublishRateLimit ofUser;
    private final PublishRateLimit ofHost;
    private final SessionListener listener;
    private final Set<RatePermit> waiting = new LinkedHashSet<>(0);

    private final AddressRateLimits addresses;

    public SessionRateLimits(
            Loop loop, LoopCounters counters, RoutingView host, AddressRateLimits addresses, PublishRateLimit ofHost,
            SessionSpec spec) {
        this.loop = loop;
        this.counters = counters;
        this.host = host;
        this.addresses = addresses;
        this.ofHost = ofHost;
        this.ofUser = new PublishRateLimit("user '" + spec.user().name() + "'", spec.user().usage().publishRate());
        this.listener = spec.listener();
    }

    Loop loop() {
        return loop;
    }

    LoopCounters counters() {
        return counters;
    }

    RoutingView host() {
        return host;
    }

    PublishRateLimit ofUser() {
        return ofUser;
    }

    PublishRateLimit ofHost() {
        return ofHost;
    }

    SessionListener listener() {
        return listener;
    }

    Set<RatePermit> waiting() {
        return waiting;
    }

    boolean isAnySet() {
        return addresses.isAnySet() || ofUser.isLimited() || ofHost.isLimited();
    }

    /** Returns the limits of the address to which a message was sent, of its diverts' targets and of its queues. */
    Set<PublishRateLimit> ofAddresses(Message message, QueueProxy[] targets) {
        if (!addresses.isAnySet()) {
            return Set.of();
        }
        Set<PublishRateLimit> limits = new LinkedHashSet<>(2);
        addAddress(message.exchange(), message.routingKey(), limits);
        message.extraKeys().forEach(key -> addAddress(message.exchange(), key, limits));
        if (message.scope().includesMulticast()) {
            addAddress(AddressOperations.TOPIC_EXCHANGE, message.address(), limits);
        }
        if (host.rules().mayDivert(message)) {
            MessageRouter.trace(host.table(), host.rules(), message, message.format() == RouteProbe.FORMAT).stream()
                    .filter(step -> !step.queues().isEmpty())
                    .forEach(step -> addAddress(step.exchange(), step.key(), limits));
        }
        for (QueueProxy target : targets) {
            add(target.queue().publishRate(), limits);
        }
        return limits;
    }

    private void addAddress(String exchange, String key, Set<PublishRateLimit> limits) {
        if (!exchange.isEmpty()) {
            if (exchange.equals(AddressOperations.TOPIC_EXCHANGE)) {
                add(addresses.find(CapacityAccount.Kind.TOPIC, key), limits);
            }
            add(addresses.find(CapacityAccount.Kind.EXCHANGE, exchange), limits);
        } else if (host.table().hasAnycastMembers(key)) {
            add(addresses.find(CapacityAccount.Kind.QUEUE, key), limits);
        } else if (host.table().queue(key) instanceof QueueProxy named) {
            add(named.queue().publishRate(), limits); // a deferred message has another target
        }
    }

    private static void add(@Nullable PublishRateLimit limit, Set<PublishRateLimit> limits) {
        if (limit != null && limit.isLimited()) {
            limits.add(limit);
        }
    }
}
