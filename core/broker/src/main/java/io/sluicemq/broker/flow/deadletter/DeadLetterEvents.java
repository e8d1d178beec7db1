package io.sluicemq.broker.flow.deadletter;

import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.PackedStringList;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Extends and inspects the {@code x-death} events. */
final class DeadLetterEvents {

    private DeadLetterEvents() {}

    /** Returns the message's events, newest first, including the event that removes it from its queue now. */
    static List<DeadLetterEvent> of(SourceMessage source, long nowMillis) {
        String queue = source.queue().name();
        Message message = source.message();
        DeadLetterEvent.Reason reason = source.reason();
        boolean first = message.deaths().isEmpty();
        List<DeadLetterEvent> before = first ? message.format().senderSuppliedDeaths(message) : message.deaths();
        List<DeadLetterEvent> after = new ArrayList<>(before.size() + 1);
        DeadLetterEvent latest = null;
        for (DeadLetterEvent death : before) {
            if (death.queue().equals(queue) && death.reason() == reason) {
                // An operator's retry restores this exchange and key, so the sender must not choose them.
                latest = new DeadLetterEvent(
                        queue,
                        reason,
                        Math.min(death.count(), Long.MAX_VALUE - 1) + 1,
                        death.firstTimeMillis(),
                        death.senderSupplied() ? message.exchange() : death.exchange(),
                        death.senderSupplied() ? keysOf(message) : death.routingKeys(),
                        death.originalExpiration());
            } else {
                after.add(death);
            }
        }
        if (latest == null) {
            latest = new DeadLetterEvent(
                    queue,
                    reason,
                    1,
                    nowMillis,
                    message.exchange(),
                    keysOf(message),
                    first ? message.format().originalExpiration(message) : null);
        }
        after.addFirst(latest.withDescription(source.rejection().description())
                .withArrivalAddress(message.arrivalAddress(source.queue().id())));
        return List.copyOf(after);
    }

    private static List<String> keysOf(Message message) {
        return PackedStringList
                .pack(Stream.concat(Stream.of(message.routingKey()), DueMessages.visibleKeys(message).stream())
                        .toList());
    }

    /** Whether the events, newest first, lead back to {@code queue} without involving a consumer. */
    static boolean isCycle(String queue, List<DeadLetterEvent> deaths) {
        for (DeadLetterEvent death : deaths) {
            if (death.senderSupplied()) {
                continue;
            }
            if (death.reason() == DeadLetterEvent.Reason.REJECTED
                    || death.reason() == DeadLetterEvent.Reason.POISONED) {
                return false;
            }
            if (death.reason() == DeadLetterEvent.Reason.DELIVERY_LIMIT) {
                // A return through a retry queue is intended, but a direct return would only defeat the limit.
                return deaths.getFirst().queue().equals(queue);
            }
            if (death.queue().equals(queue)) {
                return true;
            }
        }
        return false;
    }
}
