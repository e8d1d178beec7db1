package io.sluicemq.api.admin;

import io.sluicemq.api.message.Message;
import java.util.EnumSet;
import java.util.Set;
import java.util.function.Predicate;

/**
 * The first {@code limit} messages of a queue that meet all conditions.
 *
 * @param selector a JMS selector; empty for all messages
 * @param ids values of {@link MessageView#id}; empty for all messages
 * @param condition a cheap test that never throws; called on the queue's event loop
 * @param fromPosition excludes the messages that were first stored before this journal position; 0 for all messages
 */
public record MessageSelection(
        String selector, Set<String> ids, Set<MessageState> states, Predicate<Message> condition, long limit,
        long fromPosition) {

    public static final MessageSelection ALL = matching("");

    public static MessageSelection matching(String selector) {
        return new MessageSelection(selector, Set.of(), EnumSet.allOf(MessageState.class), _ -> true, Long.MAX_VALUE,
                0);
    }

    public MessageSelection withIds(Set<String> chosen) {
        return new MessageSelection(selector, chosen, states, condition, limit, fromPosition);
    }

    /** Excludes the messages in all other states. */
    public MessageSelection in(Set<MessageState> allowed) {
        Set<MessageState> both = EnumSet.noneOf(MessageState.class);
        states.stream().filter(allowed::contains).forEach(both::add);
        return new MessageSelection(selector, ids, both, condition, limit, fromPosition);
    }

    public MessageSelection and(Predicate<Message> other) {
        return new MessageSelection(selector, ids, states, condition.and(other), limit, fromPosition);
    }

    public MessageSelection first(long count) {
        return new MessageSelection(selector, ids, states, condition, count, fromPosition);
    }

    public MessageSelection storedFrom(long position) {
        return new MessageSelection(selector, ids, states, condition, limit, position);
    }
}
