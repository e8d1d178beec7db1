package io.sluicemq.simulation.feature;

import io.sluicemq.base.SnapshotRef;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.QueueHost;
import io.sluicemq.broker.queue.context.QueueJournal;
import io.sluicemq.broker.queue.context.QueueServices;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Counts the objects that a queue retains by following its references, independently of the broker's own accounts. It
 * enters the parts of the queue and their collections, and counts any other object as one.
 */
final class RetainedObjectCounter {
    private final Set<Object> seen = Collections.newSetFromMap(new IdentityHashMap<>());
    private final ArrayDeque<Object> pending = new ArrayDeque<>();
    /** The entries of collections, which are objects or slots that reflection cannot reach. */
    private long entries;

    private RetainedObjectCounter() {}

    static long count(Queue queue) {
        RetainedObjectCounter counter = new RetainedObjectCounter();
        counter.add(queue);
        while (counter.pending.poll() instanceof Object next) {
            counter.enter(next);
        }
        return counter.seen.size() + counter.entries;
    }

    private void add(@Nullable Object object) {
        // The boxes of a primitive collection exist only during its iteration.
        if (object != null && !(object instanceof Number) && seen.add(object)) {
            pending.add(object);
        }
    }

    private void enter(Object object) {
        switch (object) {
            case Object[] array -> Arrays.stream(array).forEach(this::add);
            case SnapshotRef<?> reference -> add(reference.get());
            case QueueHost _,QueueJournal _,QueueServices _ -> {} // other queues share them
            case Object part when isPartOfQueue(part.getClass()) -> addFields(part);
            case Collection<?> collection -> {
                entries += collection.size();
                collection.forEach(this::add);
            }
            case Map<?, ?> map -> {
                entries += map.size();
                map.forEach((key, value) -> {
                    add(key);
                    add(value);
                });
            }
            default -> {}
        }
    }

    private static boolean isPartOfQueue(Class<?> type) {
        return type.getName().startsWith("io.sluicemq.broker.queue.")
                || type.getName().startsWith("io.sluicemq.broker.feature.fair.");
    }

    private void addFields(Object part) {
        for (Class<?> type = part.getClass(); isPartOfQueue(type); type = type.getSuperclass()) {
            for (Field field : type.getDeclaredFields()) {
                if (!field.getType().isPrimitive() && !Modifier.isStatic(field.getModifiers())) {
                    field.setAccessible(true);
                    try {
                        add(field.get(part));
                    } catch (IllegalAccessException e) {
                        throw new IllegalStateException(e);
                    }
                }
            }
        }
    }
}
