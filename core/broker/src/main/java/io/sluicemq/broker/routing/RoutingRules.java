package io.sluicemq.broker.routing;

import io.sluicemq.api.message.Message;
import io.sluicemq.base.WildcardPattern;
import io.sluicemq.broker.routing.Divert.Side;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The configured diverts and virtual topics. Immutable. */
public record RoutingRules(List<Divert> diverts, List<VirtualTopic> virtualTopics) {

    /** The arguments of a virtual topic's bindings, which distinguish them from those of clients. */
    public static final RoutingArguments VIRTUAL_TOPIC = RoutingArguments.of(Map.of("x-virtual-topic", true));

    /** No diverts, and ActiveMQ's default names for virtual topics. */
    public static final RoutingRules DEFAULT = new RoutingRules(
            List.of(),
            List.of(new VirtualTopic(WildcardPattern.of("VirtualTopic.#"), WildcardPattern.of("Consumer.*"))));

    /**
     * Subscribes each queue whose name is a prefix followed by a topic to that topic.
     *
     * @param prefix the first words of the queue's name; it has no {@code #}
     */
    public record VirtualTopic(WildcardPattern topics, WildcardPattern prefix) {

        private @Nullable String topicOf(String queue) {
            int prefixWords = prefix.toString().split("\\.").length;
            String[] words = queue.split("\\.", prefixWords + 1);
            if (words.length <= prefixWords) {
                return null;
            }
            String start = String.join(".", Arrays.asList(words).subList(0, prefixWords));
            String topic = WildcardPattern.normalize(words[prefixWords]);
            return prefix.matches(start)
                    && !WildcardPattern.hasWildcardCharacter(start)
                    && topics.covers(WildcardPattern.of(topic)) ? topic : null;
        }
    }

    public RoutingRules {
        diverts = List.copyOf(diverts);
        virtualTopics = List.copyOf(virtualTopics);
    }

    /** Returns the rules that apply in one virtual host. */
    public RoutingRules in(String virtualHost) {
        return new RoutingRules(
                diverts.stream().filter(divert -> divert.virtualHost().equals(virtualHost)).toList(), virtualTopics);
    }

    /** Returns the binding key of the virtual topics that a queue with this name receives, or null. */
    public @Nullable String virtualTopicOf(String queue) {
        for (VirtualTopic rule : virtualTopics) {
            if (rule.topicOf(queue) instanceof String topic) {
                return topic;
            }
        }
        return null;
    }

    public boolean isVirtualTopic(String name) {
        return virtualTopics.stream().anyMatch(rule -> rule.topics.matches(name));
    }

    /** Returns whether a divert takes every message for a queue, which therefore need not exist. */
    public boolean replacesQueue(String name) {
        return !diverts.isEmpty() && diverts.stream()
                .anyMatch(divert -> divert.exclusive() && divert.filter() == null && divert.matches(name, Side.QUEUE));
    }

    /** Returns whether a divert may send the messages of an address elsewhere. */
    public boolean diverts(String address) {
        return !diverts.isEmpty() && diverts.stream().anyMatch(divert -> divert.match().matches(address));
    }

    /** Returns whether diverts apply to one side of an address and none to the other. */
    public boolean divertsOnly(String address, Side side) {
        return diverts(address)
                && diverts.stream().allMatch(divert -> divert.side() == side || !divert.match().matches(address));
    }

    /** Returns false if no divert applies to the message. */
    public boolean mayDivert(Message message) {
        return !diverts.isEmpty() && (diverts(message.address()) || !message.extraKeys().isEmpty());
    }

    /** Returns the names of the queues that the diverts send to. */
    public Stream<String> targetQueues() {
        return diverts.stream()
                .flatMap(divert -> divert.targets().stream())
                .filter(target -> target.side() == Side.QUEUE && !target.declared())
                .map(Divert.Target::name);
    }
}
