package io.sluicemq.simulation.feature;

import static io.sluicemq.simulation.InvariantViolationError.unless;

import io.sluicemq.api.admin.AdminCaller;
import io.sluicemq.api.admin.MessageAction;
import io.sluicemq.api.admin.MessageAction.Kind;
import io.sluicemq.api.admin.MessageOperationStatus;
import io.sluicemq.api.admin.MessageSelection;
import io.sluicemq.api.admin.OperationRejectedException;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.simulation.SimulatedMessageFormat;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * An operator moves ready and scheduled messages between two queues, one of which blocks, delivers scheduled messages
 * early and cancels some of these operations. No message is lost or duplicated.
 */
final class MessageOperationWorkload extends FeatureWorkload {

    static final AdminCaller OPERATOR = new AdminCaller(UserPrincipal.named("ann", UserAccess.ALL), "test");

    private record Operation(CompletableFuture<MessageOperationStatus> result, CompletableFuture<Boolean> cancel) {}

    private final List<Operation> running = new ArrayList<>();

    MessageOperationWorkload(FeatureSimulation simulation) {
        super(simulation, "moving", "moving.limited");
    }

    @Override
    List<AddressRule> rules() {
        return List.of(blockAt(queues.getLast(), 4));
    }

    @Override
    void connect() {
        super.connect();
        running.clear();
    }

    @Override
    void act() {
        removeEnded();
        int choice = random.nextInt(10);
        if (choice < 4) {
            for (int i = 0; i < 3 && mayPublish(); i++) {
                TrackedMessage message = newMessage(queues.getFirst());
                FeatureClient client = clients.getFirst();
                publish(client, message.toMessage().delay(client.loop.currentTimeMillis(), random.nextInt(-200, 200)),
                        () -> message.confirmed = true, client::onUnexpected);
            }
        } else if (choice < 6) {
            consume(clients.getLast());
        } else if (running.size() < 2) {
            start();
        } else {
            simulation.pick(running).cancel.complete(true);
        }
    }

    private void start() {
        int from = random.nextInt(2);
        int excluded = random.nextInt(SimulatedMessageFormat.KEYS);
        CompletableFuture<Boolean> cancel = new CompletableFuture<>();
        running.add(new Operation(simulation.broker().engine.operations(null).apply(OPERATOR, "/", queues.get(from),
                MessageSelection.ALL
                        .and(each -> SimulatedMessageFormat.key(SimulatedMessageFormat.id(each)) != excluded),
                MessageAction.toQueue(random.nextInt(4) == 0 ? Kind.DELIVER : Kind.MOVE, queues.get(1 - from)),
                _ -> {}, cancel), cancel));
    }

    /** A resource alarm may refuse an operation. */
    private void removeEnded() {
        running.removeIf(each -> {
            if (each.result.isCompletedExceptionally()) {
                Throwable failure = each.result.exceptionNow();
                unless(failure instanceof OperationRejectedException, "an operation failed: %s", failure);
            } else if (each.result.isDone()) {
                simulation.count(FeatureEvent.MESSAGES_MOVED, each.result.resultNow().processed());
            }
            return each.result.isDone();
        });
    }

    @Override
    void verify() {
        running.forEach(each -> each.cancel.complete(true));
        simulation.quiesce();
        removeEnded();
        unless(running.isEmpty(), "%d cancelled operations have not ended", running.size());
        drain();
    }
}
