package io.sluicemq.api.admin;

import io.sluicemq.api.MessageRates;
import io.sluicemq.api.blocking.BlockingEpisodes;
import io.sluicemq.api.session.XaId;
import io.sluicemq.api.session.XaResult;
import io.sluicemq.api.topology.AddressSpec;
import io.sluicemq.api.topology.Destination;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueStatus;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The broker's admin API. All methods are thread-safe and non-blocking. Queries run on the event loops in small
 * batches, so they never stall a loop, and their results are not atomic snapshots.
 *
 * <p>Each action runs in a temporary session of the calling user, with the same permissions and limits as a protocol
 * client. Its future fails with {@link OperationRejectedException} if the broker rejects it; any other failure is a bug. A future may
 * never complete after the broker has stopped. Synchronous queries throw {@link OperationRejectedException} for an unknown virtual host.
 * Lists are unordered unless stated otherwise.
 */
public interface BrokerAdmin extends MessageAdmin {

    // ---- queries

    DiagnosticsAdmin diagnostics();

    CompletableFuture<BrokerOverview> overview();

    /** Collects all metrics. Visits every queue, so call it at most a few times per second. */
    CompletableFuture<MetricsSnapshot> metrics();

    /** Completes when every event loop has responded. */
    CompletableFuture<@Nullable Void> pingLoops();

    /** Returns the virtual host names in configuration order. */
    List<String> virtualHosts();

    CompletableFuture<Optional<VirtualHostView>> virtualHost(String name);

    /** Returns the traffic of a virtual host, including that of its deleted queues; none for an unknown name. */
    CompletableFuture<MessageRates> messageRates(String virtualHost);

    List<AddressSpec> declaredAddresses(String virtualHost);

    Optional<AddressDescriptor> address(String virtualHost, String name);

    List<ExchangeView> exchanges(String virtualHost);

    Optional<ExchangeView> exchange(String virtualHost, String name);

    /** Returns all bindings except those of the default exchange. */
    List<BindingSpec> bindings(String virtualHost);

    List<BindingSpec> bindingsTo(String virtualHost, String destination, boolean toExchange);

    int queueCount(String virtualHost);

    /** Returns the number of exchanges, including predeclared ones. */
    int exchangeCount(String virtualHost);

    List<QueueDescriptor> queues(String virtualHost);

    /** Like {@link #queues}, sorted by name. It may sort or wait for another caller, so do not call it on a loop. */
    List<QueueDescriptor> queuesByName(String virtualHost);

    Optional<QueueDescriptor> queue(String virtualHost, String name);

    /** Returns snapshots in the given order, omitting queues that have been deleted. */
    CompletableFuture<List<QueueView>> describeQueues(Collection<QueueDescriptor> queues);

    /** Returns the consumers of the queues, in the given queue order. */
    CompletableFuture<List<ConsumerView>> consumers(Collection<QueueDescriptor> queues);

    CompletableFuture<List<ConnectionView>> connections();

    /**
     * Returns address snapshots. Takes slightly longer than other queries, because it samples consumers twice.
     *
     * @param virtualHost null for all virtual hosts
     * @param name null for all addresses
     * @param blockedOnly whether to return only addresses with blocked producers
     */
    CompletableFuture<List<AddressView>> addresses(@Nullable String virtualHost, @Nullable String name,
            boolean blockedOnly);

    /**
     * Returns up to {@code max} addresses per virtual host: those with blocked producers, then full ones, fullest
     * first. Takes as long as {@link #addresses}.
     */
    CompletableFuture<BackpressureView> backpressure(int max);

    /** Returns the active memory or disk alarm, if any. */
    CompletableFuture<Optional<ResourceAlarmView>> resourceAlarm();

    /** Returns up to five of the largest holders of the exhausted resource, largest first; empty without an alarm. */
    CompletableFuture<List<ResourceHolderView>> resourceHolders();

    /** Returns a bounded number of recent events of each kind, newest first. */
    CompletableFuture<List<BrokerEvent>> events();

    /** Returns the addresses at which persistent messages have recently reached no queue, the latest first. */
    CompletableFuture<List<UnroutedView>> unrouted();

    CompletableFuture<BlockingEpisodes> blockingEpisodes();

    /** Adds the episodes and events of an earlier broker, except those of deleted virtual hosts. Events are given oldest first. */
    CompletableFuture<?> restoreActivity(BlockingEpisodes blocking, List<BrokerEvent> events);

    /** Returns the last period of the whole broker, oldest first. */
    CompletableFuture<List<TrafficSample>> trafficSamples(TrafficPeriod period);

    /** Returns the sum over the queues of these virtual hosts. It is shorter than an hour if memory was lacking. */
    CompletableFuture<List<TrafficSample>> trafficSamples(TrafficPeriod period, List<String> virtualHosts);

    /** Returns the last period of a queue, or less if busier queues took the memory. */
    CompletableFuture<List<TrafficSample>> trafficSamples(TrafficPeriod period, String virtualHost, String queue);

    void recordEvent(BrokerEvent.Kind kind, String virtualHost, String subject, String text);

    // ---- actions

    /**
     * Returns the declarations that are invalid or conflict with existing resources. A missing virtual host counts as
     * empty. Runs on the calling thread.
     *
     * @param defaultQueueType the virtual host's default at the time of {@link #declare}
     */
    List<TopologyDeclarations.Rejection> check(TopologyDeclarations declarations, String defaultQueueType);

    /**
     * Creates the missing resources, without checking permissions, and returns the rejected declarations. Nothing is
     * changed or deleted, and no binding is added to a rejected queue or exchange. Validates on the calling thread.
     */
    CompletableFuture<List<TopologyDeclarations.Rejection>> declare(TopologyDeclarations declarations);

    CompletableFuture<QueueStatus> declareQueue(AdminCaller caller, String virtualHost, QueueSpec spec);

    /** Deletes a queue; the result is the number of messages deleted with it. */
    CompletableFuture<Long> deleteQueue(
            AdminCaller caller, String virtualHost, String name, boolean ifUnused, boolean ifEmpty);

    /** Removes all ready messages from a queue; the result is the number removed. */
    CompletableFuture<Long> purge(AdminCaller caller, String virtualHost, String queue);

    CompletableFuture<@Nullable Void> declareAddress(AdminCaller caller, String virtualHost, AddressSpec spec);

    CompletableFuture<@Nullable Void> deleteAddress(AdminCaller caller, String virtualHost, String name);

    CompletableFuture<@Nullable Void> declareExchange(AdminCaller caller, String virtualHost, ExchangeSpec spec);

    CompletableFuture<@Nullable Void> deleteExchange(AdminCaller caller, String virtualHost, String name,
            boolean ifUnused);

    CompletableFuture<@Nullable Void> bind(AdminCaller caller, String virtualHost, BindingSpec binding);

    CompletableFuture<@Nullable Void> unbind(AdminCaller caller, String virtualHost, BindingSpec binding);

    /**
     * Publishes a message and completes, with the number of queues, once all have stored it. The publish waits while
     * the address is full; cancelling the future drops the message.
     */
    CompletableFuture<Integer> publish(AdminCaller caller, String virtualHost, AdminPublishRequest publication);

    /**
     * Publishes to an address, which determines the request's exchange and, unless it is an exchange, its routing key.
     * A missing queue is not created.
     */
    CompletableFuture<Integer> publish(
            AdminCaller caller, String virtualHost, Destination destination, AdminPublishRequest publication);

    /** Fetches and settles up to {@code max} (at least 1) messages from a queue's head; fewer if they are large. */
    default CompletableFuture<List<MessageView>> get(
            AdminCaller caller, String virtualHost, String queue, int max, GetMode mode, int maxBodyBytes) {
        return get(caller, virtualHost, queue, max, mode, maxBodyBytes, MessageAdmin.MAX_PAGE_BYTES,
                _ -> CompletableFuture.completedFuture(true));
    }

    /**
     * Like the other {@code get}, but settles the messages only once the recipient has them.
     *
     * @param maxBytes the memory of the messages after which no further one is fetched
     * @param recipient called on an event loop; a result of false returns the messages to the queue and fails the get
     */
    CompletableFuture<List<MessageView>> get(
            AdminCaller caller, String virtualHost, String queue, int max, GetMode mode, int maxBodyBytes,
            long maxBytes, Function<List<MessageView>, CompletableFuture<Boolean>> recipient);

    /** The outcome applied to fetched messages. */
    enum GetMode {
        /** Removes them from the queue. */
        ACCEPT,
        /** Returns them to their positions and increments their delivery counts. */
        REQUEUE,
        /** Dead-letters them, or drops them if the queue has no dead-letter destination. */
        REJECT
    }

    /** Pauses or resumes dispatch. A paused queue still accepts messages. A durable queue keeps the state. */
    CompletableFuture<@Nullable Void> pause(AdminCaller caller, String virtualHost, String queue, boolean paused);

    /** Closes a connection and sends the reason to its client; the result is false if it does not exist. */
    CompletableFuture<Boolean> closeConnection(AdminCaller caller, String name, String reason);

    /** Returns the XA branches of a virtual host, oldest first. */
    CompletableFuture<List<XaBranchView>> xaBranches(String virtualHost);

    /** Completes or forgets any user's branch. The caller must have authorized the operator. */
    CompletableFuture<XaResult> resolveXaBranch(String virtualHost, XaId xid, XaBranchView.Action action);

    /**
     * Ends the resumable sessions that have had no connection for at least {@code idle}, as if they had expired, and
     * returns their number once that is durable.
     *
     * @param user null for the sessions of all users
     * @param dryRun whether to only count them
     */
    CompletableFuture<Integer> deleteIdleSessions(String virtualHost, @Nullable String user, Duration idle,
            boolean dryRun);
}
