package io.sluicemq.bridge;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.bridge.BridgeBroker;
import io.sluicemq.api.bridge.BridgeQueueSpec;
import io.sluicemq.api.session.Broker;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.session.SessionListener;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.Amqp10Protocol;
import io.sluicemq.protocol.amqp10.terminus.Amqp10Error;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Creates the queues that a static bridge names without wildcards, so that they store messages while it connects. */
@LoopOwned
final class BridgeQueueCreator implements SessionListener {

    private static final Logger LOG = LoggerFactory.getLogger(BridgeQueueCreator.class);

    private final BridgeEntry entry;
    private final Loop loop;
    private final CompletableFuture<Void> done = new CompletableFuture<>();
    private int pending = 1;

    BridgeQueueCreator(BridgeEntry entry, Loop loop) {
        this.entry = entry;
        this.loop = loop;
    }

    CompletableFuture<Void> run(BridgeBroker broker, String virtualHost, UserPrincipal user) {
        Broker.SessionSpec spec =
                new Broker.SessionSpec(virtualHost, user, entry.label(), Amqp10Protocol.NAME, "SluiceMQ", this);
        broker.connect(spec, loop, Callback.of(session -> create(broker, session), error -> {
            log(error);
            done.complete(null);
        }));
        return done;
    }

    private void create(BridgeBroker broker, BrokerSession session) {
        for (BridgeQueueSpec topics : new BridgedTopics(entry).topics(null, false)) {
            broker.links(session).updateQueue(topics, null, step(session));
        }
        BridgedQueueNames names = new BridgedQueueNames(entry);
        for (String queue : names.literals()) {
            if (names.test(queue) && !session.addresses().queueExists(queue)
                    && session.addresses().anycastQueues(queue).isEmpty()) {
                session.addresses().autoCreateQueue(queue, step(session));
            }
        }
        countDown(session);
    }

    private Callback<@Nullable Void> step(BrokerSession session) {
        pending++;
        return Callback.of(created -> countDown(session), error -> {
            log(error);
            countDown(session);
        });
    }

    private void countDown(BrokerSession session) {
        if (--pending == 0) {
            session.close(Callback.always(() -> done.complete(null)));
        }
    }

    private void log(BrokerError error) {
        LogEvent.FORWARDING_REFUSED.log(
                LOG, "Cannot create a queue of {}: {}", entry.label(), Amqp10Error.of(error).description());
    }

    // The session publishes nothing and closes by itself.

    @Override
    public void onCloseRequested(String reason) {}

    @Override
    public void onResourceAlarm(String reason) {}

    @Override
    public void onResourceAlarmCleared() {}
}
