package io.sluicemq.broker.transaction;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.DuplicateId;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.PublishResult;
import io.sluicemq.api.session.ConnectionMemory;
import io.sluicemq.api.session.XaId;
import io.sluicemq.api.session.XaResult;
import io.sluicemq.api.session.XaSession;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.LoopContext;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Buffers a session's work on its own loop, and forwards its requests to the resource manager's loop. */
@LoopOwned
public final class ServerXaSession implements XaSession {

    /** A participant outlives its branch until the client ends it, so the limit for branches does not bound it. */
    private static final long PARTICIPANT_BYTES = 1024;

    /** The state of a closed session and its connection, which its participants keep reachable. */
    private static final long CLOSED_SESSION_BYTES = 4096;

    private final XaBranchRegistry registry;
    private final LocalTransaction.Owner owner;
    private final LoopContext here;
    private final String user;
    private final ConnectionMemory memory;
    private final Map<XaId, XaParticipant> participants = new LinkedHashMap<>();
    /** The branches that this session is preparing, which may wait for capacity. */
    private final List<XaId> preparing = new ArrayList<>(0);

    private @Nullable XaId current;
    private boolean closed;

    public ServerXaSession(XaBranchRegistry registry, LocalTransaction.Owner owner, LoopContext here, String user,
            ConnectionMemory memory) {
        this.memory = memory;
        this.registry = registry;
        this.owner = owner;
        this.here = here;
        this.user = user;
    }

    XaBranchRegistry registry() {
        return registry;
    }

    LocalTransaction.Owner owner() {
        return owner;
    }

    LoopContext here() {
        return here;
    }

    String user() {
        return user;
    }

    @Override
    public void start(XaId xid, StartMode mode, long timeoutMillis, Consumer<XaResult> callback) {
        XaParticipant existing = participants.get(xid);
        if (existing == null && memory.reserve(PARTICIPANT_BYTES) instanceof BrokerError refusal) {
            reply(callback).accept(XaParticipant.refusal(refusal));
            return;
        }
        XaParticipant participant = existing != null ? existing : new XaParticipant(this, xid);
        participants.put(xid, participant);
        participant.addAssociations(1);
        XaId previous = current;
        current = xid;
        Consumer<XaResult> reply = reply(result -> {
            if (!result.isOk()) {
                if (existing == null) {
                    participant.complete(false).start();
                    participant.returnDeliveries().start();
                }
                dissociate(participant);
                current = current == null && isAssociated(previous) ? previous : current;
            }
            callback.accept(result);
        });
        registry.execute(() -> reply.accept(registry.start(xid, user, mode, timeoutMillis, participant)));
    }

    @Override
    public void end(XaId xid, EndMode mode, Consumer<XaResult> callback) {
        XaParticipant participant = participants.get(xid);
        if (participant != null && participant.associations() > 0) {
            dissociate(participant);
            participant.onEnded();
        }
        request(xid, callback, (branch, reply) -> reply.accept(branch.end(participant, mode)));
    }

    private void dissociate(XaParticipant participant) {
        participant.setAssociations(Math.max(0, participant.associations() - 1));
        if (participant.associations() == 0 && participant.xid().equals(current)) {
            current = null;
        }
        removeIfUnused(participant);
    }

    void removeIfUnused(XaParticipant participant) {
        if (participant.associations() == 0 && participant.isCompleted()
                && participants.remove(participant.xid(), participant) && !closed) {
            memory.adjust(-PARTICIPANT_BYTES);
        }
    }

    @Override
    public @Nullable XaId current() {
        return current;
    }

    @Override
    public boolean isAssociated(@Nullable XaId xid) {
        return participants.get(xid) instanceof XaParticipant participant && participant.associations() > 0;
    }

    @Override
    public PublishResult publish(XaId xid, Message message) {
        if (openParticipant(xid) instanceof XaParticipant participant) {
            return participant.publish(message);
        }
        // The result must still report routing errors.
        LocalTransaction discarded = new LocalTransaction(owner, here, _ -> {});
        PublishResult result = discarded.publish(message);
        discarded.rollback();
        return isAssociated(xid) ? result : PublishResult.UNROUTABLE;
    }

    @Override
    public void acknowledge(XaId xid, List<Delivery> deliveries, Predicate<Boolean> onRollback) {
        List<Delivery> copy = List.copyOf(deliveries);
        Function<Boolean, List<Delivery>> undo = prepared -> closed || !onRollback.test(prepared) ? copy : List.of();
        if (!(openParticipant(xid) instanceof XaParticipant participant)) {
            undo.apply(false).forEach(delivery -> delivery.settle(Delivery.Outcome.REQUEUED));
        } else if (!copy.isEmpty()) {
            participant.acknowledge(copy, undo);
        }
    }

    /** Returns null, and fails the branch, unless it accepts work from this session. */
    private @Nullable XaParticipant openParticipant(XaId xid) {
        XaParticipant participant = participants.get(xid);
        if (participant != null && participant.associations() > 0 && participant.isOpen()) {
            return participant;
        }
        fail(xid, "it received work outside start and end");
        return null;
    }

    @Override
    public void fail(XaId xid, String reason) {
        registry.execute(() -> {
            if (registry.find(xid, user) instanceof XaBranch branch) {
                branch.abort(XaResult.Code.XA_RBROLLBACK, reason);
            }
        });
    }

    @Override
    public void detectReplay(XaId xid, DuplicateId request, boolean durable, Consumer<Boolean> callback) {
        registry.execute(() -> {
            if (!registry.record(request)) {
                reply(callback).accept(true);
                if (registry.find(xid, user) instanceof XaBranch branch) {
                    branch.abort(XaResult.Code.XA_RBROLLBACK, "its client reconnected before it was prepared");
                }
            } else if (durable) {
                registry.home().storage().whenDurable(() -> reply(callback).accept(false));
            } else {
                reply(callback).accept(false);
            }
        });
    }

    /** Runs an action on the resource manager's loop if the participant still belongs to a branch. */
    void withBranch(XaParticipant participant, Consumer<XaBranch> action) {
        registry.execute(() -> {
            if (registry.find(participant.xid(), user) instanceof XaBranch branch && branch.includes(participant)) {
                action.accept(branch);
            }
        });
    }

    @Override
    public void prepare(XaId xid, Consumer<XaResult> callback) {
        prepare(xid, false, callback);
    }

    private void prepare(XaId xid, boolean onePhase, Consumer<XaResult> callback) {
        preparing.add(xid);
        Consumer<XaResult> done = result -> {
            preparing.remove(xid);
            callback.accept(result);
        };
        request(xid, done, (branch, reply) -> branch.prepare(onePhase, reply));
    }

    @Override
    public void commit(XaId xid, boolean onePhase, Consumer<XaResult> callback) {
        if (onePhase) {
            prepare(xid, true, callback);
        } else {
            request(xid, callback, XaBranch::commit);
        }
    }

    @Override
    public void rollback(XaId xid, Consumer<XaResult> callback) {
        XaParticipant participant = participants.get(xid);
        while (participant != null && participant.associations() > 0) {
            dissociate(participant);
        }
        fail(xid, "the client requested it"); // ends a prepare that waits for capacity
        request(xid, callback, XaBranch::rollback);
    }

    @Override
    public void forget(XaId xid, Consumer<XaResult> callback) {
        request(xid, callback, XaBranch::forget);
    }

    @Override
    public void recover(Consumer<List<XaId>> callback) {
        registry.execute(() -> {
            // A transaction manager discards its decision for a branch that is absent, so the absence must be durable.
            List<XaId> branches = registry.inDoubt(user);
            registry.home().storage().whenDurable(() -> reply(callback).accept(branches));
        });
    }

    @Override
    public void setTimeout(XaId xid, long timeoutMillis, Consumer<XaResult> callback) {
        request(xid, callback, (branch, reply) -> {
            branch.setTimeout(timeoutMillis);
            reply.accept(XaResult.OK);
        });
    }

    @Override
    public void getTimeout(XaId xid, Consumer<Long> callback) {
        registry.execute(() -> reply(callback)
                .accept(registry.find(xid, user) instanceof XaBranch branch ? branch.timeoutMillis() : -1L));
    }

    @Override
    public void close() {
        memory.adjust(closed ? 0 : -PARTICIPANT_BYTES * participants.size());
        if (!closed) {
            participants.values().forEach(each -> each.onSessionClosed(CLOSED_SESSION_BYTES / participants.size()));
        }
        closed = true;
        preparing.forEach(xid -> fail(xid, "the session that was preparing it closed"));
        participants.values().forEach(each -> withBranch(each, branch -> branch.onSessionClosed(each)));
    }

    private void request(XaId xid, Consumer<XaResult> callback, BiConsumer<XaBranch, Consumer<XaResult>> action) {
        registry.execute(() -> registry.request(xid, user, reply(callback), action));
    }

    private <T> Consumer<T> reply(Consumer<T> callback) {
        return result -> here.loop().execute(() -> callback.accept(result));
    }
}
