package io.sluicemq.broker.session;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.admin.BrokerEvent;
import io.sluicemq.api.admin.ConnectionView;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.bridge.BridgeOperations;
import io.sluicemq.api.bridge.BridgeQueueSpec;
import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.ConsumerTarget;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.DeliveryConstraint;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.api.producer.ProducerCredits;
import io.sluicemq.api.session.Broker.SessionSpec;
import io.sluicemq.api.session.ConnectionMemory;
import io.sluicemq.api.session.OutputHold;
import io.sluicemq.api.session.SessionListener;
import io.sluicemq.api.session.XaSession;
import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.Quota;
import io.sluicemq.broker.address.SessionAddressOperations;
import io.sluicemq.broker.admission.AdmissionController;
import io.sluicemq.broker.admission.PublishDeferrer;
import io.sluicemq.broker.admission.RouteProbe;
import io.sluicemq.broker.admission.credit.CreditReservation;
import io.sluicemq.broker.bridge.BridgeQueueRegistry;
import io.sluicemq.broker.bridge.BridgeSession;
import io.sluicemq.broker.bridge.SessionBridgeOperations;
import io.sluicemq.broker.capacity.CapacityAccount;
import io.sluicemq.broker.eventloop.CrossLoopCallback;
import io.sluicemq.broker.eventloop.LoopContext;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.memory.MemoryBudget;
import io.sluicemq.broker.memory.UnsentMessageBudget;
import io.sluicemq.broker.metrics.ProtocolCounters;
import io.sluicemq.broker.metrics.SlowConsumerReporter;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.entry.QueueConsumer;
import io.sluicemq.broker.queue.options.ArgumentValidator;
import io.sluicemq.broker.queue.options.QueueOptions;
import io.sluicemq.broker.routing.Binding;
import io.sluicemq.broker.routing.Exchange;
import io.sluicemq.broker.routing.RoutingTable;
import io.sluicemq.broker.transaction.LocalTransaction;
import io.sluicemq.broker.transaction.ServerXaSession;
import io.sluicemq.broker.transaction.SessionTransactions;
import io.sluicemq.broker.vhost.QueueOwner;
import io.sluicemq.broker.vhost.QueueRedeclarationCheck;
import io.sluicemq.broker.vhost.TopologyWriter;
import io.sluicemq.broker.vhost.VirtualHost;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/** The broker's side of one client connection to a virtual host. Owned by the connection's loop. */
@LoopOwned
public final class ServerSession
        implements BridgeSession, QueueOwner, CreditReservation.Owner, LocalTransaction.Owner,
        SlowConsumerReporter.DescribedSession, UnsentMessageBudget.Receiver, Message.PublishingSession {

    /** Marks the listener of an admin session. */
    public interface AdminListener extends SessionListener {}

    private final WeakReference<ServerSession> weakReference = new WeakReference<>(this);
    private final SessionSpec spec;
    private final VirtualHost host;
    private final LoopContext context;
    private final SessionRegistry registry;
    private final SessionBudget budget;
    private final RouteCache routeCache;
    private RoutingResult lastRoute = RoutingResult.EMPTY;
    private final Set<ConsumerProxy> consumers = new HashSet<>();
    /** Queues that are deleted when this session closes. */
    private final Set<QueueProxy> ownedQueues = new LinkedHashSet<>();

    private final Set<CreditReservation> credits = new LinkedHashSet<>(0);
    private final Set<DirectReplyAddress> replyAddresses = new HashSet<>();
    private final AdmissionController admission;
    private final PublishHandler publisher;
    private final ProtocolCounters protocol;
    private final long connectedMillis;
    /** Admin sessions perform a single action and do not count as connections. */
    private final boolean admin;
    private final Authorizer authorizer;
    private final OutputStallDetector stallDetector;
    private final SessionAddressOperations addresses;
    private String clientId;
    private boolean usesNoLocal;
    private final SessionAlarmState alarm;
    private boolean closed;
    private int openChannels;
    private long unwrittenReplyBytes;

    /** Null unless the connection is a link to another broker. */
    private SessionBridgeOperations links;

    ServerSession(SessionSpec spec, VirtualHost host, SessionRegistry registry, SessionBudget budget) {
        this.spec = spec;
        this.clientId = spec.identity();
        this.host = host;
        this.context = registry.context;
        this.registry = registry;
        this.budget = budget;
        this.routeCache = new RouteCache(registry.routingScratch, budget::chargeWork);
        this.admin = spec.listener() instanceof AdminListener;
        this.protocol = context.metrics.protocol(spec.protocol());
        this.connectedMillis = context.loop.currentTimeMillis();
        this.admission = new AdmissionController(
                context.loop, context.counters, context.memory, context.metrics.blockedProducers,
                spec.name(), false);
        this.publisher = new PublishHandler(context, admission, host.name());
        this.alarm = new SessionAlarmState(context, spec);
        this.stallDetector = new OutputStallDetector(this, spec.listener());
        this.addresses = new SessionAddressOperations(
                this, host, (exchange, key) -> routeFor(RouteProbe.of(exchange, key)).targets());
        this.authorizer = new Authorizer(spec.user(), host, context.metrics, this);
    }

    @Override
    public Loop loop() {
        return context.loop;
    }

    @Override
    public WeakReference<?> weakReference() {
        return weakReference;
    }

    @Override
    public String virtualHost() {
        return host.name();
    }

    @Override
    public LoopContext context() {
        return context;
    }

    @Override
    public AdmissionController admission() {
        return admission;
    }

    @Override
    public VirtualHost host() {
        return host;
    }

    @Override
    public BrokerError openChannel() {
        Quota quota = spec.user().usage().channels();
        if (!quota.tryAcquire()) {
            return registry.limitReached("channels", spec.user().name(), host.name(), quota.limit(), this);
        }
        if (links != null) {
            // A refusal would close the connection of all linked queues. The new channel's links are refused instead.
            budget.adjust(SessionBudget.CHANNEL_BYTES);
        } else if (budget.reserve(SessionBudget.CHANNEL_BYTES) instanceof BrokerError refusal) {
            quota.release(1);
            return refusal;
        }
        openChannels++;
        context.counters.channels++;
        protocol.channels++;
        return null;
    }

    @Override
    public void onChannelsChanged(int delta) {
        context.counters.channels += delta;
        protocol.channels += delta;
        openChannels += delta;
        budget.adjust(delta * SessionBudget.CHANNEL_BYTES);
        spec.user().usage().channels().release(-delta);
    }

    @Override
    public ConnectionMemory connectionMemory() {
        return budget;
    }

    @Override
    public long maxMessageBytes() {
        return Math.min(spec.user().usage().messageBytes().get(), host.usage().messageBytes().get());
    }

    @Override
    public void onMessageTooLarge() {
        long userLimit = spec.user().usage().messageBytes().get();
        long hostLimit = host.usage().messageBytes().get();
        context.metrics.limitExceeded(
                "message over the limit of " + Math.min(userLimit, hostLimit) + " bytes for '"
                        + (userLimit <= hostLimit ? user() : host.name()) + "', sent by " + this);
    }

    @Override
    public SessionTransactions transactions() {
        return alarm.transactions;
    }

    SessionAlarmState alarm() {
        return alarm;
    }

    @Override
    public boolean isResourceAlarmActive() {
        return context.alarms.isActive();
    }

    @Override
    public void checkResourceAlarm(String exchange, String routingKey) {
        if (context.alarms.isActive()) {
            alarm.onPublish(routeFor(RouteProbe.of(exchange, routingKey)), false);
        }
    }

    @Override
    public boolean isBlockedByAlarm(RoutingResult route) {
        boolean blocked = alarm.reason(route, false) != null;
        if (blocked) {
            alarm.onPublish(route, false);
        }
        return blocked;
    }

    private <T> CrossLoopCallback<T> crossLoop(Callback<T> callback) {
        context.loop.assertCurrent();
        return new CrossLoopCallback<>(context.loop, callback);
    }

    private static boolean rejectIf(BrokerError rejection, Callback<?> callback) {
        if (rejection != null) {
            callback.onFailure(rejection);
        }
        return rejection != null;
    }

    /** Requests a close if the user lost access. Returns the consumers to recheck, or null if there are none. */
    List<ConsumerProxy> accessChanged() {
        if (closed) {
            return null;
        }
        if (host.isDeleted()) {
            requestClose("vhost '" + host.name() + "' was deleted");
            return null;
        }
        if (!authorizer.mayUseVirtualHost()) {
            spec.listener().onCloseRequested(
                    "access to vhost '" + host.name() + "' refused for user '" + spec.user().name() + "'");
            return null;
        }
        if (links != null) {
            links.accessChanged();
        }
        return consumers.isEmpty() ? null : List.copyOf(consumers);
    }

    /** Returns null if the user may read the queue or the session is closed. */
    @Override
    public BrokerError.AccessRefused checkRead(String queue) {
        return closed ? null : authorizer.read(queue);
    }

    // ---- topology

    @Override
    public void declareExchange(ExchangeSpec exchange, Callback<Void> callback) {
        if (rejectIf(authorizer.declareExchange(exchange), callback)
                || rejectIf(ArgumentValidator.EXCHANGE.check(exchange.name(), host.name(), exchange.arguments()),
                        callback)) {
            return;
        }
        CrossLoopCallback<Void> response = crossLoop(authorizer.trackOwnership(exchange, callback));
        host.change(context.loop, topology -> topology.declareExchange(this, exchange, response));
    }

    @Override
    public void findExchange(String name, Callback<Void> callback) {
        context.loop.assertCurrent();
        if (host.table().exchange(name) == null) {
            callback.onFailure(host.noExchange(name));
        } else {
            callback.onSuccess(null);
        }
    }

    @Override
    public void describeExchange(String name, Callback<ExchangeSpec> callback) {
        context.loop.assertCurrent();
        Exchange<QueueProxy> exchange = host.table().exchange(name);
        if (exchange == null) {
            callback.onFailure(host.noExchange(name));
        } else {
            var spec = exchange.spec();
            callback.onSuccess(new ExchangeSpec(
                    name, spec.type().label(), spec.durable(), spec.autoDelete(), spec.internal(),
                    spec.arguments().asMap()));
        }
    }

    @Override
    public void deleteExchange(String name, boolean ifUnused, Callback<Void> callback) {
        if (rejectIf(authorizer.deleteExchange(name), callback)) {
            return;
        }
        CrossLoopCallback<Void> response = crossLoop(callback);
        host.change(context.loop, topology -> topology.deleteExchange(name, ifUnused, response));
    }

    @Override
    public void bind(BindingSpec binding, Callback<Void> callback) {
        if (rejectIf(authorizer.bind(binding), callback)
                || rejectIf(ArgumentValidator.BINDING.check(binding.source(), host.name(), binding.arguments()),
                        callback)) {
            return;
        }
        CrossLoopCallback<Void> response = crossLoop(callback);
        host.change(context.loop, topology -> topology.bind(this, binding, response));
    }

    @Override
    public void unbind(BindingSpec binding, Callback<Void> callback) {
        if (rejectIf(authorizer.bind(binding), callback)) {
            return;
        }
        CrossLoopCallback<Void> response = crossLoop(callback);
        host.change(context.loop, topology -> topology.unbind(this, binding, response));
    }

    @Override
    public void findBindings(BindingSpec like, Callback<List<BindingSpec>> callback) {
        if (rejectIf(authorizer.bind(like), callback)) {
            return;
        }
        String to = like.destination();
        List<Binding> all = like.toExchange() ? host.table().bindingsToExchange(to) : host.table().bindingsToQueue(to);
        callback.onSuccess(all.stream()
                .filter(each -> each.source().equals(like.source()) && each.routingKey().equals(like.routingKey()))
                .map(each -> new BindingSpec(
                        like.source(), to, like.toExchange(), like.routingKey(), each.arguments().asMap()))
                .toList());
    }

    @Override
    public void isBound(String exchange, String queue, String routingKey, Callback<BindingStatus> callback) {
        context.loop.assertCurrent();
        callback.onSuccess(bound(host.table(), exchange, queue, routingKey));
    }

    private static BindingStatus bound(
            RoutingTable<QueueProxy> table, String exchange, String queue, String routingKey) {
        if (table.exchange(exchange) == null) {
            return BindingStatus.NO_EXCHANGE;
        }
        if (queue != null && table.queue(queue) == null) {
            return BindingStatus.NO_QUEUE;
        }
        if (table.hasBinding(exchange, queue, routingKey)) {
            return BindingStatus.YES;
        }
        if (queue == null) {
            return routingKey == null ? BindingStatus.NO_BINDINGS : BindingStatus.KEY_NOT_BOUND;
        }
        return routingKey == null ? BindingStatus.QUEUE_NOT_BOUND : BindingStatus.QUEUE_NOT_BOUND_WITH_KEY;
    }

    @Override
    public void declareQueue(QueueSpec queue, Callback<QueueStatus> callback) {
        declareQueue(queue, null, callback);
    }

    @Override
    public void declareBoundQueue(QueueSpec queue, String exchange, String routingKey, Callback<QueueStatus> callback) {
        declareQueue(queue, new TopologyWriter.InitialBinding(exchange, routingKey), callback);
    }

    private void declareQueue(QueueSpec queue, TopologyWriter.InitialBinding bound, Callback<QueueStatus> callback) {
        if (rejectIf(authorizer.declareQueue(queue, bound), callback)
                || rejectIf(ArgumentValidator.QUEUE.check(queue.name(), host.name(), queue.arguments()), callback)) {
            return;
        }
        declareAuthorized(host.policies().withDefaultType(queue, addresses().queueSpec(queue.name())), bound, callback);
    }

    private void declareAuthorized(QueueSpec queue, TopologyWriter.InitialBinding bound,
            Callback<QueueStatus> callback) {
        CrossLoopCallback<QueueStatus> response = crossLoop(callback);
        QueueOptions options;
        try {
            QueueOptions.checkDeadLetterStrategy(queue, host.name());
            options = QueueOptions.parse(queue, host.name(), host.filters());
        } catch (QueueOptions.InvalidQueueArgumentException e) {
            // For an existing queue, the mismatch is a more useful error than the invalid argument.
            QueueProxy existing = host.table().queue(queue.name());
            BrokerError mismatch = existing == null
                    ? null
                    : QueueRedeclarationCheck.mismatch(existing.queue().spec(), queue, host.name());
            callback.onFailure(mismatch == null ? e.error() : mismatch);
            return;
        }
        host.change(context.loop, topology -> topology.declareQueue(this, queue, options, bound, response));
    }

    @Override
    public void addOwnedQueue(QueueProxy queue) {
        if (closed) {
            queue.run(context.loop, queue.queue()::remove);
        } else {
            ownedQueues.add(queue);
        }
    }

    @Override
    public void removeOwnedQueue(QueueProxy queue) {
        ownedQueues.remove(queue);
    }

    /** Returns the queue, or fails the callback and returns null if it is missing or locked. */
    QueueProxy accessibleQueue(String name, Callback<?> callback) {
        context.loop.assertCurrent();
        QueueProxy proxy = host.table().queue(name);
        if (proxy == null) {
            callback.onFailure(host.noQueue(name));
            return null;
        }
        if (proxy.queue().isLockedFor(this)) {
            callback.onFailure(new BrokerError.Locked(name, host.name()));
            return null;
        }
        return proxy;
    }

    @Override
    public QueueLocks newQueueLocks() {
        return new QueueLockHolder(this, authorizer);
    }

    /** Returns the error if another connection has locked the queue, otherwise null. Call on the queue's loop. */
    BrokerError checkLock(Queue queue) {
        return !admin && queue.lockHolder() instanceof QueueLockHolder holder && !holder.belongsTo(this)
                ? new BrokerError.Locked(queue.name(), host.name())
                : null;
    }

    @Override
    public void findQueue(String name, Callback<QueueStatus> callback) {
        QueueProxy proxy = accessibleQueue(name, callback);
        if (proxy != null) {
            CrossLoopCallback<QueueStatus> response = crossLoop(callback);
            Runnable inspect = () -> {
                Queue queue = proxy.queue();
                queue.markUsed();
                response.complete(queue.loop(), queue.isRemoved() ? host.noQueue(name) : null, queue.status());
            };
            if (proxy.home() == context) {
                // Run after work already sent to the queue, which the caller may have seen confirmed.
                context.loop.execute(inspect);
            } else {
                proxy.run(context.loop, inspect);
            }
        }
    }

    @Override
    public AddressOperations addresses() {
        return addresses;
    }

    @Override
    public void describeQueue(String name, Callback<QueueSpec> callback) {
        context.loop.assertCurrent();
        QueueProxy proxy = host.table().queue(name);
        if (proxy == null) {
            callback.onFailure(host.noQueue(name));
        } else {
            callback.onSuccess(proxy.queue().spec());
        }
    }

    @Override
    public void deleteQueue(String name, boolean ifUnused, boolean ifEmpty, Callback<Long> callback) {
        if (rejectIf(authorizer.deleteQueue(name), callback)) {
            return;
        }
        QueueProxy proxy = accessibleQueue(name, callback);
        if (proxy != null) {
            CrossLoopCallback<Long> response = crossLoop(callback);
            proxy.run(context.loop, () -> {
                Queue queue = proxy.queue();
                long messages = queue.ready();
                BrokerError locked = checkLock(queue);
                BrokerError error = locked != null ? locked : queue.removeIf(ifUnused, ifEmpty);
                if (error != null) {
                    response.failed(queue.loop(), error);
                } else {
                    proxy.whenDurable(() -> host.respondAfterRemoval(queue.loop(), response, messages));
                }
            });
        }
    }

    @Override
    public void purgeQueue(String name, Callback<Long> callback) {
        if (rejectIf(authorizer.read(name), callback)) {
            return;
        }
        QueueProxy proxy = accessibleQueue(name, callback);
        if (proxy != null) {
            CrossLoopCallback<Long> response = crossLoop(callback);
            proxy.run(context.loop, () -> {
                Queue queue = proxy.queue();
                if (queue.isRemoved()) {
                    response.failed(queue.loop(), host.noQueue(name));
                } else if (checkLock(queue) instanceof BrokerError locked) {
                    response.failed(queue.loop(), locked);
                } else {
                    long messages = queue.purge();
                    proxy.whenDurable(() -> response.done(queue.loop(), messages));
                }
            });
        }
    }

    public void pauseQueue(String name, boolean paused, Callback<Void> callback) {
        QueueProxy proxy = accessibleQueue(name, callback);
        if (proxy != null) {
            CrossLoopCallback<Void> response = crossLoop(callback);
            proxy.run(context.loop, () -> {
                Queue queue = proxy.queue();
                queue.pauseDeliveries(paused);
                response.complete(queue.loop(), queue.isRemoved() ? host.noQueue(name) : null, null);
            });
        }
    }

    // ---- publishing

    @Override
    public BrokerError checkPublishAccess(String exchange, String routingKey) {
        context.loop.assertCurrent();
        return authorizer.publishTo(exchange, routingKey);
    }

    @Override
    public int checkExchange(String name) {
        Exchange<QueueProxy> exchange = host.table().exchange(name);
        if (exchange == null) {
            return name.startsWith(TEMPORARY_TOPIC_PREFIX) && host.replyRoutes().find(name) != null ? 0 : NO_EXCHANGE;
        }
        return exchange.isInternal() ? INTERNAL_EXCHANGE : 0;
    }

    @Override
    public int publish(Message message, Completion completion, Producer producer) {
        assert context.loop.isCurrent();
        if (isDirectReply(message)) {
            spendUnreserved(producer);
            if (!hasValidReplyAddress(message)) {
                return 0;
            }
            sendDirectReply(message);
            return 1;
        }
        int reached = route(message);
        if (reached < 0) {
            spendUnreserved(producer);
            return reached;
        }
        context.counters.published++;
        RoutingResult route = lastRoute;
        if (completion != null) {
            completion.trackWith(context.metrics.confirmMetrics);
        }
        if (producer != null) {
            producer.onRouted(reached);
        }
        publisher.publish(message, route, host.multicastAccount(message.exchange(), message.routingKey()), completion,
                producer);
        return reached;
    }

    @Override
    public void deferBlockedPublishes(Duration delay) {
        admission.deferWith(new PublishDeferrer(admission, delay.toNanos(), name -> host.table().queue(name),
                (queue, done) -> declareAuthorized(queue, null, Callback.of(_ -> done.run(), _ -> done.run()))));
    }

    private static void spendUnreserved(Producer producer) {
        if (producer != null && producer.credit() instanceof CreditReservation credit) {
            credit.spendUnreserved();
        }
    }

    @Override
    public ProducerCredits openCredit(String exchange, String routingKey, Producer producer,
            ProducerCredits.Listener target) {
        context.loop.assertCurrent();
        if (producer.credit() != null) {
            throw new IllegalStateException(producer.description() + " already has a credit reservation");
        }
        host.addRouteWatchers(1);
        CreditReservation credit = new CreditReservation(
                this, registry.credits(), exchange, routingKey, producer, target);
        credits.add(credit);
        producer.credit(credit);
        return credit;
    }

    @Override
    public void closed(CreditReservation credit) {
        host.addRouteWatchers(-1);
        credits.remove(credit);
    }

    @Override
    public int route(Message message) {
        int size = routeCache.find(host.table(), message, authorizer);
        lastRoute = routeCache.route();
        if ((size == 0 || size == NO_EXCHANGE)
                && host.replyRoutes().find(BridgeQueueSpec.replyAddressOf(message)) instanceof RoutingResult remote) {
            lastRoute = remote;
            size = remote.size();
        }
        if (size == MATCHING_LIMIT) {
            context.metrics.limitExceeded("message to exchange '" + message.exchange() + "' in vhost '" + host.name()
                    + "' over the matching work limit, published by " + this);
            return MATCHING_LIMIT;
        }
        if (size > 0) {
            message.hiddenKeys(List.of()); // message memory does not count them
        }
        if (size > 0 && lastRoute.isSelective()) {
            budget.chargeWork(lastRoute.filterCost(message));
            lastRoute = lastRoute.forMessage(message, clientId);
            size = lastRoute.size();
        }
        if (size > 0 && message.duplicateId() != null) {
            publisher.duplicates.scope(message, lastRoute);
        }
        if (size > 1) {
            budget.chargeFanOut(size);
        }
        if (size >= 0) {
            alarm.onPublish(lastRoute, message.durable());
        }
        return size;
    }

    @Override
    public RoutingResult routeFor(Message example) {
        return routeCache.find(host.table(), example, null) < 0 ? RoutingResult.EMPTY : routeCache.route();
    }

    @Override
    public RoutingResult lastRoute() {
        return lastRoute;
    }

    @Override
    public boolean isDirectReply(Message message) {
        return message.exchange().isEmpty()
                && message.routingKey().startsWith(ReplyAddress.PREFIX)
                && host.replyRoutes().find(message.routingKey()) == null;
    }

    @Override
    public boolean hasValidReplyAddress(Message message) {
        return DirectReplyAddress.loopOf(message.routingKey(), registry.peers.length) >= 0;
    }

    @Override
    public void sendDirectReply(Message message) {
        int index = DirectReplyAddress.loopOf(message.routingKey(), registry.peers.length);
        context.counters.published++;
        SessionRegistry target = registry.peers[index];
        if (target == registry) {
            DirectReplyAddress.deliver(registry, message);
        } else {
            context.crossLoop.onSent(target.context.loop, message.sizeBytes());
            context.loop.send(target.context.loop, () -> {
                target.context.crossLoop.onReceived(context.crossLoop, message.sizeBytes());
                DirectReplyAddress.deliver(target, message);
            });
        }
    }

    @Override
    public boolean congested(Runnable resume) {
        return context.crossLoop.congested(resume);
    }

    @Override
    public void addBufferedBytes(long deltaBytes) {
        alarm.addBufferedBytes(deltaBytes);
        context.memory.adjust(deltaBytes);
    }

    @Override
    public long fairShareBytes() {
        return context.memory.fairShareBytes(registry.sessions.size(), alarm.isBlocked());
    }

    @Override
    public Reservation reserve(long bytes, Runnable granted) {
        return context.memory.budget().reserve(context.loop, bytes, granted);
    }

    @Override
    public Transaction beginTransaction() {
        return beginTransaction(this::requestClose);
    }

    @Override
    public Transaction beginTransaction(Consumer<String> onTimeout) {
        return new LocalTransaction(this, context, onTimeout);
    }

    @Override
    public XaSession openXa() {
        return new ServerXaSession(host.xa(), this, context, user(), budget);
    }

    @Override
    public long transactionTimeoutMillis() {
        return host.transactionTimeoutMillis();
    }

    @Override
    public boolean isBlocked() {
        return alarm.isBlocked();
    }

    @Override
    public void onCommitParked(RoutingResult route) {
        alarm.onPublish(route, false);
    }

    @Override
    public long maxTransactionBytes() {
        return host.maxTransactionBytes();
    }

    @Override
    public boolean isAdmin() {
        return admin;
    }

    @Override
    public boolean usesNoLocal() {
        return usesNoLocal;
    }

    // ---- consuming

    @Override
    public OutputHold holdOutput(byte[] content) {
        return context.memory.budget().unsent().hold(this, content, content.length, false);
    }

    @Override
    public void checkProgress(boolean continued) {
        context.loop.execute(() -> stallDetector.check(continued));
    }

    @Override
    public void subscribe(ConsumerSpec consumerSpec, ConsumerTarget target, Callback<ConsumerHandle> callback) {
        usesNoLocal |= consumerSpec.noLocal();
        if (rejectIf(authorizer.read(consumerSpec.queue()), callback)
                || rejectIf(
                        ArgumentValidator.CONSUMER.check(consumerSpec.queue(), host.name(), consumerSpec.arguments()),
                        callback)) {
            return;
        }
        QueueProxy proxy = accessibleQueue(consumerSpec.queue(), callback);
        if (proxy == null || rejectIf(budget.reserve(SessionBudget.bytesOf(consumerSpec)), callback)) {
            return;
        }
        CrossLoopCallback<ConsumerHandle> response = crossLoop(callback);
        QueueConsumer consumer = proxy.newConsumer(consumerSpec, target, context.loop, this);
        ConsumerProxy handle = new ConsumerProxy(this, proxy, consumer, target);
        consumers.add(handle);
        protocol.consumers++;
        proxy.run(context.loop, () -> {
            Queue queue = proxy.queue();
            BrokerError locked = checkLock(queue);
            BrokerError error = locked != null ? locked : queue.subscribe(consumer);
            if (error != null) {
                queue.loop().send(context.loop, () -> {
                    removeConsumer(handle);
                    response.failed(context.loop, error);
                });
            } else {
                response.done(queue.loop(), handle);
                queue.startDeliveries(consumer);
            }
        });
    }

    boolean hasConsumer(ConsumerProxy handle) {
        return consumers.contains(handle);
    }

    void removeConsumer(ConsumerProxy handle) {
        if (consumers.remove(handle)) {
            protocol.consumers--;
            budget.adjust(-SessionBudget.bytesOf(handle.spec()));
        }
    }

    @Override
    public void get(String name, boolean settled, DeliveryConstraint constraint, Callback<Delivery> callback) {
        get(name, settled, constraint, reason -> requestClose("acknowledgement timed out. " + reason), callback);
    }

    @Override
    public void get(
            String name, boolean settled, DeliveryConstraint constraint, Consumer<String> onAckTimeout,
            Callback<Delivery> callback) {
        if (rejectIf(authorizer.read(name), callback)) {
            return;
        }
        QueueProxy proxy = accessibleQueue(name, callback);
        if (proxy == null) {
            return;
        }
        CrossLoopCallback<Delivery> response = crossLoop(callback);
        ConsumerSpec once = new ConsumerSpec(
                name, "", settled, false, false, 0, false, 0,
                admin ? Map.of(QueueConsumer.ADMIN_ARGUMENT, true) : Map.of());
        QueueConsumer consumer = proxy.newConsumer(
                once, new GetTarget(constraint, onAckTimeout, callback), context.loop, this);
        proxy.run(context.loop, () -> {
            Queue queue = proxy.queue();
            if (queue.isRemoved()) {
                response.failed(queue.loop(), host.noQueue(name));
            } else if (checkLock(queue) instanceof BrokerError locked) {
                response.failed(queue.loop(), locked);
            } else if (!settled && !admin && queue.unackedAtLimit(this) > 0) {
                response.failed(queue.loop(), new BrokerError.LimitReached(
                        "unacknowledged messages", name, host.name(), queue.unackedAtLimit(this)));
            } else {
                queue.get(consumer, () -> response.done(queue.loop(), null));
            }
        });
    }

    /** Receives the single message of a get. */
    private record GetTarget(DeliveryConstraint constraint, Consumer<String> onTimeout, Callback<Delivery> callback)
            implements ConsumerTarget {

        @Override
        public void onAckTimeout(String reason) {
            onTimeout.accept(reason);
        }

        @Override
        public void deliver(Delivery delivery) {
            callback.onSuccess(delivery);
        }

        @Override
        public void onCancelled(String reason) {
            throw new IllegalStateException("a get request cannot be cancelled");
        }

        @Override
        public void disconnectSlowConsumer(DisconnectScope cut) {
            throw new IllegalStateException("a get request cannot be a slow consumer");
        }

        @Override
        public long sentBytes() {
            return 0;
        }
    }

    @Override
    public ReplyAddress openReplyAddress(ConsumerTarget target) {
        context.loop.assertCurrent();
        DirectReplyAddress address = DirectReplyAddress.open(this, registry, host.newName(), target);
        replyAddresses.add(address);
        return address;
    }

    void removeReplyAddress(DirectReplyAddress address) {
        replyAddresses.remove(address);
    }

    long unwrittenReplyBytes() {
        return unwrittenReplyBytes;
    }

    /** Adjusts the bytes of direct replies not yet written to the socket. */
    void unwrittenReplies(long deltaBytes) {
        long before = unwrittenReplyBytes;
        unwrittenReplyBytes += deltaBytes;
        context.memory.adjust(
                deltaBytes, MemoryBudget.largePart(unwrittenReplyBytes) - MemoryBudget.largePart(before));
    }

    @Override
    public void findReplyAddress(String name, Callback<Boolean> callback) {
        if (host.replyRoutes().find(name) != null) {
            callback.onSuccess(true);
            return;
        }
        CrossLoopCallback<Boolean> response = crossLoop(callback);
        int index = name.startsWith(ReplyAddress.PREFIX) ? DirectReplyAddress.loopOf(name, registry.peers.length) : -1;
        if (index < 0) {
            callback.onSuccess(false);
            return;
        }
        SessionRegistry target = registry.peers[index];
        context.loop.send(target.context.loop,
                () -> response.done(target.context.loop, target.replyAddresses.containsKey(name)));
    }

    // ---- links to other brokers

    public BridgeOperations links(BridgeQueueRegistry queues) {
        if (links == null) {
            links = new SessionBridgeOperations(this, queues);
        }
        return links;
    }

    @Override
    public void publishRouted(
            Message message,
            RoutingResult route,
            CapacityAccount multicast,
            Completion completion,
            Producer producer,
            boolean onCredit) {
        context.counters.published++;
        producer.onRouted(route.size());
        alarm.onPublish(route, message.durable());
        if (onCredit) {
            publisher.publish(message, route, multicast, completion, producer);
        } else {
            publisher.publish(message, route, multicast, completion, producer, null);
        }
    }

    // ---- closing

    @Override
    public void abortBlockedPublishes() {
        context.loop.assertCurrent();
        List.copyOf(credits).forEach(CreditReservation::close);
        int dropped = admission.close();
        if (dropped > 0) {
            registry.logDropped(this, dropped);
        }
    }

    @Override
    public void close(Callback<Void> callback) {
        context.loop.assertCurrent();
        if (closed) {
            throw new IllegalStateException("session " + spec.name() + " is already closed");
        }
        closed = true;
        alarm.close();
        registry.sessions.remove(this);
        if (links != null) {
            links.close();
        }
        budget.close();
        recordConnection(-1, BrokerEvent.Kind.CONNECTION_CLOSED, " disconnected");
        addBufferedBytes(-alarm.bufferedBytes());
        abortBlockedPublishes();
        List.copyOf(replyAddresses).forEach(DirectReplyAddress::close);
        Completion ended = new Completion(context.loop) {
            @Override
            protected void complete(BrokerError rejection) {
                finishClose(callback);
            }
        };
        Callback<Void> met = new Callback<>() {
            @Override
            public void onSuccess(Void result) {
                ended.succeed(context.loop);
            }

            @Override
            public void onFailure(BrokerError error) {
                ended.succeed(context.loop);
            }
        };
        for (ConsumerProxy handle : List.copyOf(consumers)) {
            ended.addPending();
            handle.cancel(met);
        }
        for (QueueProxy owned : List.copyOf(ownedQueues)) {
            ended.addPending();
            CrossLoopCallback<Void> response = new CrossLoopCallback<>(context.loop, met);
            owned.run(context.loop, () -> {
                owned.queue().remove();
                host.respondAfterRemoval(owned.queue().loop(), response, null);
            });
        }
        for (String topic : addresses.temporaryTopics()) {
            ended.addPending();
            addresses.deleteTemporary(topic, met);
        }
        ended.seal();
    }

    /** Releases the quotas and the client ID last, once consumers and owned queues are gone. */
    private void finishClose(Callback<Void> callback) {
        spec.user().usage().channels().release(openChannels);
        spec.user().usage().connections().release(1);
        host.usage().connections().release(1);
        releaseClientId(callback);
    }

    @Override
    public void claimClientId(String id, Callback<Void> callback) {
        if (id.isEmpty() || !clientId.isEmpty()) {
            callback.onFailure(new BrokerError.IdentityInUse(clientId, host.name()));
            return;
        }
        clientId = id;
        host.acquireClientId(context.loop, id, true, crossLoop(Callback.of(callback::onSuccess, error -> {
            clientId = "";
            callback.onFailure(error);
        })));
    }

    @Override
    public void releaseClientId(Callback<Void> callback) {
        String released = clientId;
        clientId = "";
        if (released.isEmpty()) {
            callback.onSuccess(null);
        } else {
            host.releaseClientId(context.loop, released, crossLoop(callback));
        }
    }

    // ---- admin

    void onOpened() {
        recordConnection(1, BrokerEvent.Kind.CONNECTION_OPENED, " connected");
    }

    private void recordConnection(int delta, BrokerEvent.Kind kind, String event) {
        if (!admin) {
            context.counters.connections += delta;
            protocol.connections += delta;
            context.metrics.events.add(kind, host.name(), spec.name(), description() + event);
        }
    }

    boolean isConnection(String name) {
        return !admin && spec.name().equals(name);
    }

    void requestClose(String reason) {
        spec.listener().onCloseRequested(reason);
    }

    @Override
    public UserPrincipal principal() {
        return spec.user();
    }

    @Override
    public String user() {
        return spec.user().name();
    }

    /** Returns null for an admin session. */
    public ConnectionView view() {
        context.loop.assertCurrent();
        return admin
                ? null
                : new ConnectionView(
                        spec.name(), host.name(), user(), spec.protocol(), spec.product(), clientId,
                        connectedMillis, consumers.size(), spec.listener().details());
    }

    @Override
    public String description() {
        return spec.name() + " (user " + spec.user().name() + ", " + spec.protocol()
                + (spec.product().isEmpty() ? "" : ", " + spec.product())
                + (clientId.isEmpty() ? "" : ", container " + clientId) + ")";
    }

    @Override
    public String toString() {
        return spec.name();
    }
}
