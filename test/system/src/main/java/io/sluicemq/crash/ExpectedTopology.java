package io.sluicemq.crash;

import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;

/**
 * Durable queues with their messages, exchanges and the bindings between them. Immutable.
 *
 * @param queues the ids of each queue's messages, in order
 */
record ExpectedTopology(SortedMap<String, List<Long>> queues, SortedSet<String> exchanges,
        SortedSet<Binding> bindings) {

    static final ExpectedTopology EMPTY = new ExpectedTopology(new TreeMap<>(), new TreeSet<>(), new TreeSet<>());

    /** A binding of a queue to a direct exchange. */
    record Binding(String exchange, String key, String queue) implements Comparable<Binding> {

        @Override
        public int compareTo(Binding other) {
            return toString().compareTo(other.toString());
        }

        @Override
        public String toString() {
            return exchange + "-" + key + "->" + queue;
        }
    }

    private ExpectedTopology changed(Consumer<ExpectedTopology> change) {
        ExpectedTopology copy =
                new ExpectedTopology(new TreeMap<>(queues), new TreeSet<>(exchanges), new TreeSet<>(bindings));
        change.accept(copy);
        return copy;
    }

    ExpectedTopology withQueue(String queue, List<Long> messages) {
        return changed(copy -> copy.queues.put(queue, List.copyOf(messages)));
    }

    ExpectedTopology withoutQueue(String queue) {
        return changed(copy -> {
            copy.queues.remove(queue);
            copy.bindings.removeIf(binding -> binding.queue().equals(queue));
        });
    }

    ExpectedTopology withExchange(String exchange) {
        return changed(copy -> copy.exchanges.add(exchange));
    }

    ExpectedTopology withoutExchange(String exchange) {
        return changed(copy -> {
            copy.exchanges.remove(exchange);
            copy.bindings.removeIf(binding -> binding.exchange().equals(exchange));
        });
    }

    ExpectedTopology withBinding(Binding binding) {
        return changed(copy -> copy.bindings.add(binding));
    }

    ExpectedTopology withoutBinding(Binding binding) {
        return changed(copy -> copy.bindings.remove(binding));
    }

    @Override
    public String toString() {
        SortedMap<String, List<String>> named = new TreeMap<>();
        queues.forEach((queue, messages) -> named.put(queue, messages.stream().map(VerifiableBody::name).toList()));
        return "queues " + named + ", exchanges " + exchanges + ", bindings " + bindings;
    }
}
