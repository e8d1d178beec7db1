package io.sluicemq.broker.capacity;

import io.sluicemq.api.message.MessageCapacityCharge;
import io.sluicemq.base.ConcurrentCounter;
import io.sluicemq.base.Loop;
import io.sluicemq.base.RefCount;

/** The messages of a topic or exchange that are in memory, which its {@code page} policy limits. Thread-safe. */
public final class ResidentUsage {

    /** One message in memory. Each of its queues releases it when it removes the message or pages it out. */
    public record Charge(CapacityAccount account, int bytes, RefCount queues) implements MessageCapacityCharge {

        public static Charge add(CapacityAccount account, int bytes, int queues) {
            account.resident().bytes.add(bytes);
            account.resident().messages.add(1);
            return new Charge(account, bytes, new RefCount(queues));
        }

        @Override
        public void onRemoved(Loop caller) {
            if (queues.release()) {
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
