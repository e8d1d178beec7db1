package io.sluicemq.simulation.feature;

import static io.sluicemq.simulation.InvariantViolationError.unless;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.session.XaId;
import io.sluicemq.api.session.XaResult;
import io.sluicemq.api.session.XaSession;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.simulation.SimulatedBodies;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.function.Consumer;

/**
 * Branches send and acknowledge messages on two queues, one of which blocks. A branch takes effect completely or not at
 * all and never before its commit, and after a crash the broker lists exactly the branches that are in doubt.
 */
final class XaWorkload extends FeatureWorkload {

    private static final int MAX_BRANCHES = 3;

    private enum State {
        STARTING,
        ACTIVE,
        PREPARING,
        PREPARED,
        COMMITTING,
        COMMITTING_IN_ONE_PHASE,
        ROLLING_BACK
    }

    private static final class Branch {
        final XaId xid;
        /** The index of the client that does the work. Any client completes the branch. */
        final int client;
        final List<TrackedMessage> sends = new ArrayList<>();
        final List<TrackedMessage> acknowledgements = new ArrayList<>();
        State state = State.STARTING;

        Branch(XaId xid, int client) {
            this.xid = xid;
            this.client = client;
        }
    }

    private final List<Branch> branches = new ArrayList<>();
    private final List<XaSession> sessions = new ArrayList<>();
    private int started;

    XaWorkload(FeatureSimulation simulation) {
        super(simulation, "xa.unlimited", "xa.limited");
    }

    @Override
    List<AddressRule> rules() {
        return List.of(blockAt("xa.limited", 8));
    }

    @Override
    void act() {
        int choice = random.nextInt(12);
        if (choice == 0) {
            publishSome(simulation.pick(clients));
        } else if (choice < 4) {
            consume(simulation.pick(clients));
        } else if (branches.isEmpty() || (choice < 6 && branches.size() < MAX_BRANCHES)) {
            start();
        } else {
            advance(simulation.pick(branches));
        }
    }

    private void call(int client, Consumer<XaSession> request) {
        clients.get(client).loop.run(() -> request.accept(sessions.get(client)));
    }

    private void start() {
        Branch branch =
                new Branch(new XaId(1, HexFormat.of().toHexDigits(started++), "01"), random.nextInt(clients.size()));
        branches.add(branch);
        call(branch.client, xa -> xa.start(branch.xid, XaSession.StartMode.NEW, 0, result -> {
            if (result.isOk()) {
                branch.state = State.ACTIVE;
                work(branch, xa);
            } else {
                onRefused(branch, result);
            }
        }));
    }

    private void work(Branch branch, XaSession xa) {
        for (int i = random.nextInt(3); i >= 0; i--) {
            TrackedMessage message = newMessage(simulation.pick(queues));
            message.forbidden = "its branch has not committed";
            branch.sends.add(message);
            xa.publish(branch.xid, SimulatedBodies.chunkSome(clients.get(branch.client).session, message.toMessage()));
        }
        for (HeldDelivery each : List.copyOf(held)) {
            if (each.client().equals(clients.get(branch.client))) {
                held.remove(each);
                // The broker may roll the branch back and requeue the message before it tells the client.
                each.message().taken = false;
                each.message().branch = branch.xid;
                branch.acknowledgements.add(each.message());
                xa.acknowledge(branch.xid, List.of(each.delivery()), _ -> false);
            }
        }
    }

    private void advance(Branch branch) {
        int choice = random.nextInt(6);
        if (branch.state == State.ACTIVE) {
            call(branch.client, xa -> {
                xa.end(branch.xid, XaSession.EndMode.SUCCESS, _ -> {}); // the next request repeats a failure
                switch (choice) {
                    case 0 -> rollBack(branch, xa);
                    case 1 -> commit(branch, xa, true);
                    default -> prepare(branch, xa);
                }
            });
        } else if (branch.state == State.PREPARED) {
            call(random.nextInt(clients.size()),
                    choice < 2 ? xa -> rollBack(branch, xa) : xa -> commit(branch, xa, false));
        }
    }

    private void prepare(Branch branch, XaSession xa) {
        branch.state = State.PREPARING;
        xa.prepare(branch.xid, result -> {
            if (result.isOk()) {
                checkHeld(branch);
                onPrepared(branch);
            } else {
                onRefused(branch, result);
            }
        });
    }

    private void commit(Branch branch, XaSession xa, boolean onePhase) {
        branch.state = onePhase ? State.COMMITTING_IN_ONE_PHASE : State.COMMITTING;
        branch.sends.forEach(message -> message.forbidden = null);
        xa.commit(branch.xid, onePhase, result -> {
            if (result.isOk()) {
                checkHeld(branch);
                onCommitted(branch);
            } else {
                onRefused(branch, result);
            }
        });
    }

    private void rollBack(Branch branch, XaSession xa) {
        if (branch.state == State.PREPARED) {
            branch.acknowledgements.forEach(message -> message.forbidden = null);
        }
        branch.state = State.ROLLING_BACK;
        xa.rollback(branch.xid, result -> {
            if (result.isOk()) {
                onRolledBack(branch);
            } else {
                onRefused(branch, result);
            }
        });
    }

    private static void checkHeld(Branch branch) {
        for (TrackedMessage message : branch.acknowledgements) {
            unless(branch.xid.equals(message.branch), "%s was redelivered from branch %s", message, branch.xid);
        }
    }

    private static void onPrepared(Branch branch) {
        branch.state = State.PREPARED;
        for (TrackedMessage message : branch.sends) {
            message.forbidden = "its branch is only prepared";
            message.acknowledged = false;
        }
        for (TrackedMessage message : branch.acknowledgements) {
            message.forbidden = "a prepared branch has acknowledged it";
            message.branch = branch.xid;
        }
    }

    private void onCommitted(Branch branch) {
        branches.remove(branch);
        branch.sends.forEach(message -> message.confirmed = true);
        branch.acknowledgements.forEach(TrackedMessage::onRemoved);
        simulation.count(FeatureEvent.XA_COMMITS, 1);
    }

    private void onRolledBack(Branch branch) {
        branches.remove(branch);
        for (TrackedMessage message : branch.sends) {
            message.forbidden = "its branch was rolled back";
        }
        release(branch);
        simulation.count(FeatureEvent.XA_ROLLBACKS, 1);
    }

    private static void release(Branch branch) {
        for (TrackedMessage message : branch.acknowledgements) {
            if (branch.xid.equals(message.branch)) {
                message.branch = null;
            }
        }
    }

    /** A limit may end a branch before it is prepared. After a journal failure, recovery decides. */
    private void onRefused(Branch branch, XaResult result) {
        if (!simulation.broker().hasFailed()) {
            boolean limited = switch (result.cause()) {
                case BrokerError.LimitReached _ -> true;
                case BrokerError.Overloaded overloaded -> overloaded.resource() == Resource.MESSAGE_MEMORY
                        || overloaded.resource() == Resource.JOURNAL_RESERVE && simulation.wasDiskLimited();
                case null, default -> false;
            };
            unless(branch.state != State.COMMITTING && limited,
                    "branch %s failed while %s: %s", branch.xid, branch.state, result);
            onRolledBack(branch);
        }
    }

    @Override
    void connect() {
        super.connect();
        sessions.clear();
        clients.forEach(client -> client.loop.run(() -> {
            sessions.add(client.session.openXa());
            client.beforeClose = sessions.getLast()::close;
        }));
        List<XaId> inDoubt =
                new ArrayList<>(clients.getFirst().<List<XaId>>await("recover", sessions.getFirst()::recover));
        List<Branch> undecided = new ArrayList<>();
        for (Branch branch : List.copyOf(branches)) {
            State state = branch.state;
            if (state == State.COMMITTING || state == State.COMMITTING_IN_ONE_PHASE || state == State.ROLLING_BACK) {
                simulation.count(FeatureEvent.XA_COMPLETIONS_INTERRUPTED, 1);
            }
            if (inDoubt.remove(branch.xid)) {
                unless(state != State.STARTING && state != State.ACTIVE && state != State.COMMITTING_IN_ONE_PHASE,
                        "branch %s is in doubt although it was %s", branch.xid, state);
                simulation.count(FeatureEvent.XA_BRANCHES_RECOVERED, 1);
                onPrepared(branch);
            } else if (state == State.COMMITTING) {
                onCommitted(branch);
            } else if (state == State.COMMITTING_IN_ONE_PHASE) {
                undecided.add(branch);
            } else {
                unless(state != State.PREPARED, "the prepared branch %s is lost", branch.xid);
                onRolledBack(branch);
            }
        }
        unless(inDoubt.isEmpty(), "the completed branches %s are in doubt again", inDoubt);
        if (!undecided.isEmpty()) {
            resolve(undecided);
        }
    }

    /** Only the queues show whether an interrupted one-phase commit took effect. */
    private void resolve(List<Branch> undecided) {
        List<TrackedMessage> found = drain();
        for (Branch branch : undecided) {
            boolean committed = branch.sends.stream().anyMatch(found::contains);
            boolean rolledBack = branch.sends.stream().anyMatch(message -> !message.acknowledged)
                    || branch.acknowledgements.stream().anyMatch(found::contains);
            unless(!committed || !rolledBack, "branch %s was committed in part", branch.xid);
            if (committed) {
                onCommitted(branch);
            } else if (rolledBack) {
                onRolledBack(branch);
            } else {
                // Consumers had acknowledged all its sends, so both outcomes look the same.
                branches.remove(branch);
            }
        }
    }

    @Override
    void finish() {
        // Each round prepares or completes a branch, and may thereby unblock the next one.
        for (int round = 0; round < 2 * MAX_BRANCHES && !branches.isEmpty(); round++) {
            List.copyOf(branches).forEach(this::advance);
            drain();
        }
        unless(branches.isEmpty(), "branches are still %s", branches.stream().map(branch -> branch.state).toList());
        super.finish();
    }
}
