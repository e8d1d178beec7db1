package io.sluicemq.broker.feature.fair;

import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.OrdinaryStore;
import io.sluicemq.broker.queue.QueueCoordinator;
import io.sluicemq.broker.queue.QueueStorage;
import io.sluicemq.broker.queue.checkpoint.KeyOutline;
import io.sluicemq.broker.queue.checkpoint.QueueSnapshot;
import io.sluicemq.broker.queue.checkpoint.RecoveredMessages;
import io.sluicemq.broker.queue.pending.DispatchOrder;
import io.sluicemq.broker.queue.pending.QueueStore;
import io.sluicemq.broker.settings.options.ArgumentReader;
import io.sluicemq.broker.settings.options.FairnessOptions;
import io.sluicemq.broker.settings.options.QueueOptions;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The store of a queue that a policy can make fair at any time. It stores messages like any other. */
@LoopOwned
public final class FairStore extends OrdinaryStore {
    public static final QueueStorage STORAGE = new QueueStorage() {
        @Override
        public QueueStore newStore(QueueCoordinator queue) {
            return new FairStore(queue);
        }

        @Override
        public @Nullable DispatchOrder newOrder(QueueCoordinator queue) {
            Map<Integer, KeyOutline> outlines = ((FairStore) queue.store()).takeOutlines();
            return queue.options().fairness() instanceof FairnessOptions options
                    ? new FairOrder(queue, options, outlines)
                    : null;
        }

        @Override
        public void checkDeclaration(QueueSpec spec, QueueOptions options, String virtualHost)
                throws QueueOptions.InvalidQueueArgumentException {
            ArgumentReader in = new ArgumentReader(spec.name(), virtualHost, spec.arguments());
            if (options.fairness() == null && in.has(FairnessOptions.IN_FLIGHT_ARGUMENT)) {
                throw in.invalid(FairnessOptions.IN_FLIGHT_ARGUMENT, "it requires " + FairnessOptions.KEY_ARGUMENT);
            } else if (options.fairness() != null && FairnessOptions.conflictIn(options) instanceof String other) {
                throw in.invalid(FairnessOptions.KEY_ARGUMENT, "a fair queue does not support " + other);
            }
        }
    };

    private final QueueCoordinator queue;

    /** By priority level, from the recovery of the queue until its start. */
    private Map<Integer, KeyOutline> outlines = Map.of();

    private FairStore(QueueCoordinator queue) {
        super(queue);
        this.queue = queue;
    }

    @Override
    public void addTo(QueueSnapshot snapshot) {
        if (queue.order() instanceof FairOrder order) {
            order.addTo(snapshot);
        }
    }

    @Override
    public void restore(RecoveredMessages recovered) {
        outlines = recovered.keyOutlines();
    }

    private Map<Integer, KeyOutline> takeOutlines() {
        Map<Integer, KeyOutline> taken = outlines;
        outlines = Map.of();
        return taken;
    }

    @Override
    public long cacheBytes() {
        return queue.order() instanceof DispatchOrder order ? order.cacheBytes() : 0;
    }

    @Override
    public boolean exceedsCacheLimit() {
        return queue.order() instanceof DispatchOrder order && order.exceedsCacheLimit();
    }

    @Override
    public void trimCache() {
        if (queue.order() instanceof DispatchOrder order) {
            order.trimCache();
        }
    }
}
