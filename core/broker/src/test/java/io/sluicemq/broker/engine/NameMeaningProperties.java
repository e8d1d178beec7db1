package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.api.topology.AddressSpec;
import io.sluicemq.api.topology.Destination;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.api.topology.Route;
import io.sluicemq.api.topology.RoutingType;
import io.sluicemq.api.topology.SubscriptionInfo;
import io.sluicemq.api.topology.TopologyOperations;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.Tag;

/** Subscribers receive copies, and never decide what a name means. */
class NameMeaningProperties {

    private static final List<String> NAMES = List.of("a", "a.b", "a::q", "VirtualTopic.a");

    enum Declaration {
        NOTHING,
        QUEUE,
        ANYCAST_ADDRESS,
        MULTICAST_ADDRESS,
        EXCHANGE
    }

    @Provide
    Arbitrary<Destination> destinations() {
        return Combinators.combine(Arbitraries.of(NAMES), Arbitraries.of(RoutingType.class).injectNull(0.7),
                Arbitraries.of(Destination.Lookup.class)).as(Destination::new);
    }

    @Provide
    Arbitrary<List<String>> topics() {
        return Arbitraries.oneOf(Arbitraries.of(NAMES), Arbitraries.of("#", "*", "a.#")).list().ofMinSize(1)
                .ofMaxSize(3);
    }

    @Property(tries = 300)
    @Tag("full")
    void shouldNeverRemoveAQueueFromARouteWhenASubscriberIsAdded(@ForAll Declaration declaration,
            @ForAll("destinations") Destination destination, @ForAll("topics") List<String> topics) {
        List<String> before = queuesReached(declaration, destination, topics.subList(0, topics.size() - 1));

        assertThat(queuesReached(declaration, destination, topics)).containsAll(before);
    }

    @Example
    void shouldCreateTheQueueAndGiveSubscribersTheirCopies() {
        assertThat(queuesReached(Declaration.NOTHING, Destination.address("a", null), List.of("#", "a")))
                .containsExactly("a", "s0", "s1");
    }

    /** Sends one message on a new broker, so that the result includes an auto-created queue. */
    private static List<String> queuesReached(Declaration declaration, Destination destination, List<String> topics) {
        TestClient client = new TestBroker(1).connect(0);
        AddressOperations addresses = client.client.addresses();
        declare(client, declaration);
        for (int i = 0; i < topics.size(); i++) {
            String topic = topics.get(i);
            QueueSpec queue = new QueueSpec(
                    "s" + i, false, false, false, new SubscriptionInfo(topic, null, null, null, false).arguments());
            client.<QueueSpec>asks(reply -> addresses.openSubscription(
                    queue, addresses.topic(topic).exchange(), addresses.topic(topic).bindingKey(), reply)).result();
        }
        if (client.<Route>asks(reply -> addresses.openRoute(destination, true, reply)).result instanceof Route route) {
            client.does(() -> {
                PublishDestination to = route.current();
                client.client.producers()
                        .publish(TestBroker.message(to.exchange(), to.keyOf(null), "m").scope(to.scope()), null);
            });
        }
        return Stream.concat(NAMES.stream(), Stream.of("q", "s0", "s1", "s2"))
                .filter(queue -> addresses.queueExists(queue) && client.depth(queue) > 0)
                .toList();
    }

    private static void declare(TestClient client, Declaration declaration) {
        TopologyOperations topology = client.client.topology();
        RoutingType type = declaration == Declaration.ANYCAST_ADDRESS ? RoutingType.ANYCAST : RoutingType.MULTICAST;
        switch (declaration) {
            case NOTHING -> { /* the name is unknown */ }
            case QUEUE -> client.declares("a", Map.of());
            case ANYCAST_ADDRESS, MULTICAST_ADDRESS ->
                client.<Void>asks(reply -> topology.declareAddress(new AddressSpec("a", Set.of(type)), reply)).result();
            case EXCHANGE -> client.<Void>asks(reply -> topology.declareExchange(
                    new ExchangeSpec("a", "fanout", false, false, false, Map.of()), reply)).result();
        }
    }
}
