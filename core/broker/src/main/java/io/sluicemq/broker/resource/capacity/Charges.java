package io.sluicemq.broker.resource.capacity;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageCapacityCharge;
import io.sluicemq.base.Loop;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Creates, combines and inspects the charges of a message to topics and exchanges. */
public final class Charges {

    private record Pair(MessageCapacityCharge older, MessageCapacityCharge newer) implements MessageCapacityCharge {

        @Override
        public void onRemoved(Loop caller) {
            older.onRemoved(caller);
            newer.onRemoved(caller);
        }
    }

    /** The charges of a diverted message, by the account of the queue. Each queue keeps only its own. */
    private record PerQueue(Map<CapacityAccount, MessageCapacityCharge> charges) implements MessageCapacityCharge {

        /** Called once for each queue of a message that is discarded before any queue has received it. */
        @Override
        public void onRemoved(Loop caller) {
            charges.values().forEach(charge -> charge.onRemoved(caller));
            charges.clear();
        }
    }

    private Charges() {}

    /** Returns the charge of a new message, whose {@link ExchangeUsageCharge#bytes} the caller has reserved. */
    public static MessageCapacityCharge ofAdmitted(
            CapacityAccount account, int sizeBytes, int memoryBytes, int queues) {
        return withResident(
                new ExchangeUsageCharge(account, sizeBytes, queues, Message.ENTRY_BYTES), memoryBytes, queues);
    }

    /** Returns the charge of a message that moves to one other queue; null if every queue has already removed it. */
    public static @Nullable MessageCapacityCharge ofMoved(ExchangeUsageCharge usage, int memoryBytes) {
        return usage.tryAddQueue() ? withResident(usage, memoryBytes, 1) : null;
    }

    private static MessageCapacityCharge withResident(ExchangeUsageCharge usage, int memoryBytes, int queues) {
        CapacityAccount account = usage.account();
        return account.limits().limitsMemory()
                ? new Pair(usage, new ResidentUsage.Charge(account, memoryBytes, queues))
                : usage;
    }

    /** Returns a charge that {@link #ofQueue} resolves. It takes over the map. */
    public static MessageCapacityCharge perQueue(Map<CapacityAccount, MessageCapacityCharge> byQueueAccount) {
        return new PerQueue(byQueueAccount);
    }

    /** Returns the part of an incoming message's charge that the queue with this account must release. */
    public static @Nullable MessageCapacityCharge ofQueue(
            @Nullable MessageCapacityCharge charge, CapacityAccount queue) {
        return find(charge, PerQueue.class) instanceof PerQueue split
                ? map(charge, _ -> split.charges.get(queue))
                : charge;
    }

    public static MessageCapacityCharge add(@Nullable MessageCapacityCharge charge, MessageCapacityCharge newer) {
        return charge == null ? newer : new Pair(charge, newer);
    }

    /** Releases the parts that apply only while a queue has the message in memory, and returns the rest. */
    public static @Nullable MessageCapacityCharge onPagedOut(@Nullable MessageCapacityCharge charge, Loop loop) {
        return charge == null ? null : map(charge, part -> {
            if (part instanceof ResidentUsage.Charge
                    || part instanceof ExchangeUsageCharge usage && !usage.account().limits().countsPagedMessages()) {
                part.onRemoved(loop);
                return null;
            }
            return part;
        });
    }

    /** Returns the newest part of this type, or null. */
    public static <T> @Nullable T find(@Nullable MessageCapacityCharge charge, Class<T> type) {
        if (charge instanceof Pair pair) {
            T newer = find(pair.newer, type);
            return newer != null ? newer : find(pair.older, type);
        }
        if (charge instanceof BodyCharge body) {
            return find(body.usage(), type);
        }
        return type.isInstance(charge) ? type.cast(charge) : null;
    }

    private static @Nullable MessageCapacityCharge map(
            @Nullable MessageCapacityCharge charge,
            Function<MessageCapacityCharge, @Nullable MessageCapacityCharge> mapper) {
        if (charge instanceof Pair pair) {
            MessageCapacityCharge older = map(pair.older, mapper);
            MessageCapacityCharge newer = map(pair.newer, mapper);
            return newer == null ? older : add(older, newer);
        }
        if (charge instanceof BodyCharge body) {
            MessageCapacityCharge usage = map(body.usage(), mapper);
            return usage == body.usage() ? body : new BodyCharge(body.body(), usage);
        }
        return charge == null ? null : mapper.apply(charge);
    }
}
