package io.sluicemq.broker.host;

import static java.util.Objects.requireNonNull;
import static java.util.concurrent.CompletableFuture.completedFuture;
import static java.util.concurrent.CompletableFuture.failedFuture;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.OperationRejectedException;
import io.sluicemq.api.placement.VirtualHostCopy;
import io.sluicemq.base.ConcurrentCounter;
import io.sluicemq.base.SnapshotRef;
import io.sluicemq.broker.eventloop.BatchedLoopQuery;
import io.sluicemq.broker.eventloop.LoopContext;
import io.sluicemq.broker.journal.TopologyRecord.HostPlaced;
import io.sluicemq.broker.queue.Queue;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * A virtual host's identity, the state of this broker's copy, and the number of sessions and requests that use the
 * copy. Thread-safe; only the host's home loop changes the state.
 */
public final class HostPlacement {
    private final VirtualHost host;
    private final LoopContext[] contexts;
    private final UUID secret;
    private final SnapshotRef<VirtualHostCopy> copy;
    private final SnapshotRef<VirtualHostCopy> durableCopy;
    private final ConcurrentCounter users = new ConcurrentCounter();
    private final List<CompletableFuture<Void>> awaitingIdle = new ArrayList<>(0);
    private boolean removed;
    private @Nullable CompletableFuture<Void> deletion;

    HostPlacement(VirtualHost host, LoopContext[] contexts, HostPlaced initial) {
        this.host = host;
        this.contexts = contexts;
        this.secret = initial.secret();
        this.copy = new SnapshotRef<>(requireNonNull(initial.copy()));
        this.durableCopy = new SnapshotRef<>(copy.get());
    }

    /** A secret is the ID of a journal, which masks its checksums and must not reach clients. They get this hash. */
    public static String publicId(UUID secret) {
        UUID hash = UUID.nameUUIDFromBytes(secret.toString().getBytes(StandardCharsets.UTF_8));
        return HexFormat.of().toHexDigits(hash.getLeastSignificantBits() ^ hash.getMostSignificantBits());
    }

    /** Returns the ID of the journal in which the virtual host was created. */
    public UUID secret() {
        return secret;
    }

    public VirtualHostCopy copy() {
        return copy.get();
    }

    public VirtualHostCopy durableCopy() {
        return durableCopy.get();
    }

    /** Returns whether the copy is frozen or partial. */
    public boolean isFrozen() {
        return copy().state() != VirtualHostCopy.State.ACTIVE;
    }

    /** Explains to a client why a frozen copy closes or refuses it. */
    public BrokerError.Unavailable refusal() {
        return new BrokerError.Unavailable("vhost '" + host.name() + "' is being moved; try again later");
    }

    HostPlaced toRecord() {
        return new HostPlaced(host.name(), removed ? null : copy(), secret);
    }

    // ---- users

    /** Counts a user. Check {@link #isFrozen} afterwards, so that a concurrent freeze sees the user or is seen by it. */
    public void enter() {
        users.add(1);
    }

    public void leave() {
        users.add(-1);
        if (isFrozen() && users.sum() == 0) {
            host.home().loop().execute(this::checkIdle);
        }
    }

    /** Runs a request that changes the virtual host without a session, or rejects it if the copy is frozen. */
    public <T> CompletableFuture<T> whileActive(Supplier<CompletableFuture<T>> request) {
        enter();
        CompletableFuture<T> result = isFrozen()
                ? failedFuture(new OperationRejectedException(refusal()))
                : completedFuture(request).thenCompose(Supplier::get);
        return result.whenComplete((_, _) -> leave());
    }

    /** Completes when a frozen copy has no users, and fails if it is activated first. */
    public CompletableFuture<Void> whenIdle() {
        CompletableFuture<Void> idle = new CompletableFuture<>();
        host.home().loop().execute(() -> {
            awaitingIdle.add(idle);
            checkIdle();
        });
        return idle;
    }

    private void checkIdle() {
        if (!isFrozen()) {
            awaitingIdle.forEach(each -> each.completeExceptionally(new IllegalStateException("the freeze has ended")));
            awaitingIdle.clear();
        } else if (users.sum() == 0) {
            awaitingIdle.forEach(each -> each.complete(null));
            awaitingIdle.clear();
        }
    }

    // ---- changes

    /** Applies a change on the home loop, and completes when it is durable. */
    public CompletableFuture<Void> update(UnaryOperator<VirtualHostCopy> change) {
        return record(() -> {
            boolean wasFrozen = isFrozen();
            copy.publish(change.apply(copy()));
            if (wasFrozen && !isFrozen()) {
                checkIdle();
                host.extensions().forEach(HostExtension::onUnfrozen);
                resumeQueues();
            }
        });
    }

    /** Starts the deletion, or returns the one that has started. Call on the broker's first loop. */
    public CompletableFuture<Void> deleteOnce(Supplier<CompletableFuture<Void>> start) {
        if (deletion == null) {
            deletion = start.get();
        }
        return deletion;
    }

    /** Makes recovery refuse to serve what a crash leaves of a placed copy. Call after the host is marked deleted. */
    CompletableFuture<Void> beginDeletion() {
        return copy().equals(VirtualHostCopy.UNPLACED)
                ? completedFuture(null)
                : update(now -> new VirtualHostCopy(VirtualHostCopy.State.PARTIAL, now.epoch(), now.move()))
                        .thenRun(this::resumeQueues); // a deleted queue must still dispose of its dead letters
    }

    /** Removes the record of a placed copy whose contents are deleted. */
    public CompletableFuture<Void> endDeletion() {
        return copy().equals(VirtualHostCopy.UNPLACED) ? completedFuture(null) : record(() -> removed = true);
    }

    private CompletableFuture<Void> record(Runnable change) {
        LoopContext home = host.home();
        return BatchedLoopQuery.query(home.loop(), () -> {
            change.run();
            home.journal().append(toRecord());
            VirtualHostCopy recorded = copy();
            return VirtualHostDeletion.awaitDurable(home.loop(), home).thenRun(() -> durableCopy.publish(recorded));
        }).thenCompose(durable -> durable);
    }

    private void resumeQueues() {
        for (LoopContext context : contexts) {
            context.loop().execute(() -> queuesOn(context).forEach(Queue::onUnfrozen));
        }
    }

    /** Returns the host's queues, including deleted ones that still have dead letters. Call on that loop. */
    public List<Queue> queuesOn(LoopContext context) {
        return context.queuesById().values().stream()
                .filter(queue -> queue.account().virtualHost().equals(host.name()))
                .sorted(Comparator.comparingLong(Queue::id))
                .toList();
    }
}
