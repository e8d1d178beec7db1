package io.sluicemq.broker.resource.capacity;

import io.sluicemq.api.message.MessageCapacityCharge;
import io.sluicemq.base.ConcurrentCounter;
import io.sluicemq.base.Loop;
import io.sluicemq.base.RefCount;

/** The messages of a topic or exchange that are in memory, which its {@code page} policy limits. Thread-safe. */
public final class ResidentUsage {

    /** One message in memory. Each of its queues releases it when it removes the message or pages it out. */
    public static final class Charge implements MessageCapacityCharge {

        private final CapacityAccount account;
        private final int bytes;
        private final RefCount queues;
        private final RefCount uncounted = new RefCount(1);

        public Charge(CapacityAccount account, int bytes, int queues) {
            this.account = account;
            this.bytes = bytes;
            this.queues = new RefCount(queues);
        }

        public CapacityAccount account() {
            return account;
        }

        /** Counts the message when the first queue has to keep it. Until then, the charge may be abandoned. */
        public void count() {
            if (uncounted.release()) {
                account.resident().bytes.add(bytes);
                account.resident().messages.add(1);
            }
        }

        @Override
        public void onRemoved(Loop caller) {
            if (queues.release() && uncounted.count() <= 0) {
                account.resident().bytes.add(-bytes);
                account.resident().messages.add(-1);
            }
        }
    }

    private final ConcurrentCounter bytes = new ConcurrentCounter();
    private final ConcurrentCounter messages = new ConcurrentCounter();
    private final ConcurrentCounter queues = new ConcurrentCounter();

    public long bytes() {
        return bytes.sum();
    }

    public long messages() {
        return messages.sum();
    }

    /** Adjusts the number of queues that share the limit. */
    public void addQueues(int delta) {
        queues.add(delta);
    }

    /** Returns one queue's equal part of a limit. */
    public long shareOf(long limit) {
        return limit / Math.max(1, queues.sum());
    }
}
