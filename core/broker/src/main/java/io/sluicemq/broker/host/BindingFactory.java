package io.sluicemq.broker.host;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.message.ConnectionIdentity;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.routing.Binding;
import io.sluicemq.broker.routing.BindingFilter;
import io.sluicemq.broker.routing.ExchangeType;
import io.sluicemq.broker.routing.RoutingArguments;
import io.sluicemq.broker.routing.RoutingTable;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Creates routing table entries from binding requests, and compiles their {@link BindingFilter}. */
final class BindingFactory {

    private BindingFactory() {}

    /** Returns a binding without a compiled filter, which equals the compiled one. */
    static Binding of(BindingSpec spec) {
        return of(spec, RoutingArguments.of(spec.arguments()));
    }

    private static Binding of(BindingSpec spec, RoutingArguments arguments) {
        Binding.Kind kind = spec.toExchange() ? Binding.Kind.EXCHANGE : Binding.Kind.QUEUE;
        return new Binding(spec.source(), kind, spec.destination(), spec.routingKey(), arguments);
    }

    /**
     * Creates a binding with its filter.
     *
     * @param selectors the selector parser, or null
     * @param session the declaring connection; null during recovery
     * @throws IllegalArgumentException if the filter is invalid
     */
    static Binding compile(BindingSpec spec, @Nullable Function<String, @Nullable MessageFilter> selectors,
            @Nullable QueueOwner session) {
        Map<String, @Nullable Object> arguments = spec.arguments();
        if (arguments.get(BindingFilter.SELECTOR) instanceof Object value && !(value instanceof CharSequence)) {
            throw new IllegalArgumentException("expected a string, got '" + value + "'");
        }
        if (!BindingFilter.isRequested(arguments)) {
            return of(spec);
        }
        if (spec.toExchange()) {
            throw new IllegalArgumentException("selectors and no-local require a binding to a queue");
        }
        String text = BindingFilter.selectorOf(arguments);
        if (selectors == null && !text.isEmpty()) {
            throw new IllegalArgumentException("selectors are not enabled on this broker");
        }
        BindingFilter filter = new BindingFilter(
                text.isEmpty() ? null : requireNonNull(selectors).apply(text),
                session != null && BindingFilter.isNoLocal(arguments)
                        ? session.connectionId()
                        : ConnectionIdentity.NO_CONNECTION);
        return of(spec, RoutingArguments.of(arguments).withFilter(filter));
    }

    /** A durable subscription has no owning connection, so its binding applies the queue's {@code no-local}. */
    static BindingSpec inheritNoLocal(BindingSpec spec, Queue queue) {
        if (!queue.options().noLocal() || queue.owner() != null
                || !spec.arguments().containsKey(BindingFilter.SELECTOR)) {
            return spec;
        }
        Map<String, @Nullable Object> arguments = new LinkedHashMap<>(spec.arguments());
        arguments.put(BindingFilter.NO_LOCAL, true);
        return new BindingSpec(spec.source(), spec.destination(), false, spec.routingKey(), arguments);
    }

    /** Returns the bindings that a new one replaces: as in Qpid, binding a key again changes its filter. */
    static List<Binding> replacedBy(Binding added, RoutingTable<?> table) {
        if (added.kind() != Binding.Kind.QUEUE || !hasSelectorArgument(added)
                || table.typeOf(added) == ExchangeType.HEADERS) {
            return List.of();
        }
        return table.bindingsToQueue(added.destination()).stream()
                .filter(each -> each.source().equals(added.source()) && each.routingKey().equals(added.routingKey()))
                .filter(each -> hasSelectorArgument(each) && !each.equals(added))
                .toList();
    }

    private static boolean hasSelectorArgument(Binding binding) {
        return binding.arguments().asMap().containsKey(BindingFilter.SELECTOR);
    }
}
