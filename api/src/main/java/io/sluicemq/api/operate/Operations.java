package io.sluicemq.api.operate;

import io.sluicemq.api.Client.BindingSpec;
import io.sluicemq.api.Client.ExchangeSpec;
import io.sluicemq.api.Client.QueueSpec;
import io.sluicemq.api.Client.QueueStatus;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * The broker's admin API. All methods are thread-safe and non-blocking. Queries run on the event loops in small
 * batches, so they never stall a loop, and their results are not atomic snapshots.
 *
 * <p>Each action runs in a temporary session of the calling user, with the same permissions and limits as a protocol
 * client. Its future fails with {@link Refused} if the broker rejects it; any other failure is a bug. A future may
 * never complete after the broker has stopped. Synchronous queries throw {@link Refused} for an unknown virtual host.
 * Lists are unordered unless stated otherwise.
 */
public interface Operations {

    // ---- queries

    CompletableFuture<Overview> overview();

    /** Collects all metrics. Visits every queue, so call it at most a few times per second. */
    CompletableFuture<Measures> measures();

    /** Completes when every event loop has responded. */
    CompletableFuture<Void> answering();

    /** Returns the virtual host names in configuration order. */
    List<String> virtualHosts();

    CompletableFuture<Optional<VirtualHostView>> virtualHost(String name);

    List<ExchangeView> exchanges(String virtualHost);

    Optional<ExchangeView> exchange(String virtualHost, String name);

    /** Returns all bindings except those of the default exchange. */
    List<BindingSpec> bindings(String virtualHost);

    List<BindingSpec> bindingsTo(String virtualHost, String destination, boolean toExchange);

    int queueCount(String virtualHost);

    /** Returns the number of exchanges, including predeclared ones. */
    int exchangeCount(String virtualHost);

    List<QueueFacts> queues(String virtualHost);

    Optional<QueueFacts> queue(String virtualHost, String name);

    /** Returns snapshots in the given order, omitting queues that have been deleted. */
    CompletableFuture<List<QueueView>> look(Collection<QueueFacts> which);

    /** Returns the consumers of the queues, in the given queue order. */
    CompletableFuture<List<ConsumerView>> consumers(Collection<QueueFacts> which);

    CompletableFuture<List<ConnectionView>> connections();

    /**
     * Returns address snapshots. Takes slightly longer than other queries, because it samples consumers twice.
     *
     * @param virtualHost null for all virtual hosts
     * @param name null for all addresses
     * @param waitingOnly whether to return only addresses with blocked producers
     */
    CompletableFuture<List<AddressView>> addresses(String virtualHost, String name, boolean waitingOnly);

    /**
     * Returns up to {@code max} addresses per virtual host: those with blocked producers, then full ones, fullest
     * first. Takes as long as {@link #addresses}.
     */
    CompletableFuture<Pressure> pressure(int most);

    /** Returns the active memory or disk alarm, if any. */
    CompletableFuture<Optional<ShortageView>> shortage();

    /** Returns a bounded number of recent events of each kind, newest first. */
    CompletableFuture<List<Event>> events();

    void note(Event.Kind kind, String virtualHost, String subject, String text);

    // ---- actions

    CompletableFuture<QueueStatus> declareQueue(Actor actor, String virtualHost, QueueSpec spec);

    /** Deletes a queue; the result is the number of messages deleted with it. */
    CompletableFuture<Long> deleteQueue(
            Actor actor, String virtualHost, String name, boolean ifUnused, boolean ifEmpty);

    /** Removes all ready messages from a queue; the result is the number removed. */
    CompletableFuture<Long> purge(Actor actor, String virtualHost, String queue);

    CompletableFuture<Void> declareExchange(Actor actor, String virtualHost, ExchangeSpec spec);

    CompletableFuture<Void> deleteExchange(Actor actor, String virtualHost, String name, boolean ifUnused);

    CompletableFuture<Void> bind(Actor actor, String virtualHost, BindingSpec binding);

    CompletableFuture<Void> unbind(Actor actor, String virtualHost, BindingSpec binding);

    /**
     * Publishes a message and completes, with the number of queues, once all have stored it. The publish waits while
     * the address is full; cancelling the future drops the message.
     */
    CompletableFuture<Integer> publish(Actor actor, String virtualHost, Publication publication);

    /** Fetches and settles up to {@code max} (at least 1) messages from a queue's head; fewer if they are large. */
    CompletableFuture<List<MessageView>> get(
            Actor actor, String virtualHost, String queue, int most, GetMode mode, int mostBodyBytes);

    /** The outcome applied to fetched messages. */
    enum GetMode {
        /** Removes them from the queue. */
        ACCEPT,
        /** Returns them to their positions and increments their delivery counts. */
        REQUEUE,
        /** Dead-letters them, or drops them if the queue has no dead-letter destination. */
        REJECT
    }

    /** Returns up to {@code max} (at least 1) ready messages with truncated bodies, without removing them. */
    CompletableFuture<List<MessageView>> browse(
            Actor actor, String virtualHost, String queue, int most, int mostBodyBytes);

    /**
     * Moves up to {@code max} messages from a queue's head, possibly including ones that arrive meanwhile. Each batch
     * is one transaction, so no message is lost or duplicated. The future fails only if no message was moved.
     */
    CompletableFuture<Moved> move(Actor actor, String virtualHost, String queue, long most, MoveTarget to);

    /** Pauses or resumes dispatch. A paused queue still accepts messages. The state does not survive a restart. */
    CompletableFuture<Void> pause(Actor actor, String virtualHost, String queue, boolean paused);

    /** Closes a connection and sends the reason to its client; the result is false if it does not exist. */
    CompletableFuture<Boolean> closeConnection(Actor actor, String name, String reason);
}
