package io.sluicemq.simulation.feature;

import static io.sluicemq.simulation.InvariantViolationError.unless;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.topology.AddressSpec;
import io.sluicemq.api.topology.Destination;
import io.sluicemq.api.topology.Route;
import io.sluicemq.api.topology.RoutingType;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.broker.settings.AddressRule;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Three anycast queues share an address and its limit, while clients declare and delete other addresses. Each message
 * reaches exactly one of the queues, and a confirmed declaration or deletion survives a crash.
 */
final class AddressWorkload extends FeatureWorkload {

    private static final String ADDRESS = "anycast";
    private static final int DECLARED_NAMES = 4;

    /** Whether each address exists; absent while a change has no response. */
    private final Map<String, Boolean> declared = new TreeMap<>();
    private final Set<String> changing = new HashSet<>();

    AddressWorkload(FeatureSimulation simulation) {
        super(simulation, ADDRESS, "member.1", "member.2");
    }

    @Override
    Map<String, Object> arguments(String queue) {
        return queue.equals(ADDRESS)
                ? Map.of(QueueSpec.ANYCAST, true)
                : Map.of(QueueSpec.ANYCAST, true, QueueSpec.SUBSCRIPTION_TOPIC, ADDRESS);
    }

    @Override
    List<AddressRule> rules() {
        return List.of(blockAt(ADDRESS, 6));
    }

    @Override
    void connect() {
        super.connect();
        changing.clear();
        checkDeclarations();
    }

    @Override
    void act() {
        FeatureClient client = simulation.pick(clients);
        int choice = random.nextInt(8);
        if (choice == 0) {
            changeDeclaration(client, "declared." + random.nextInt(DECLARED_NAMES));
        } else if (choice < 5 && mayPublish()) {
            send(client);
        } else {
            consume(client);
        }
    }

    private void send(FeatureClient client) {
        TrackedMessage tracked = newMessage(ADDRESS);
        Route route = client.session.addresses().route(Destination.address(ADDRESS, null));
        Message message = tracked.toMessage().scope(route.current().scope());
        if (random.nextInt(4) == 0) {
            commit(client, message, () -> tracked.confirmed = true, client::onCommitFailed);
        } else {
            publish(client, message, () -> tracked.confirmed = true, client::onUnexpected);
        }
    }

    private void changeDeclaration(FeatureClient client, String name) {
        if (!changing.add(name)) {
            return;
        }
        boolean exists = random.nextBoolean();
        Boolean existed = declared.remove(name);
        Callback<@Nullable Void> done = Callback.then(() -> {
            changing.remove(name);
            declared.put(name, exists);
            simulation.count(FeatureEvent.ADDRESS_CHANGES, 1);
        }, error -> {
            if (exists && simulation.wasDiskLimited() && error instanceof BrokerError.Overloaded overload
                    && overload.resource() == Resource.JOURNAL_RESERVE) {
                changing.remove(name);
                declared.compute(name, (_, _) -> existed); // a refusal changes nothing
            } else {
                client.onUnexpected(error);
            }
        });
        client.loop.run(() -> {
            if (exists) {
                client.session.topology().declareAddress(new AddressSpec(name, Set.of(RoutingType.MULTICAST)), done);
            } else {
                client.session.topology().deleteAddress(name, done);
            }
        });
    }

    private void checkDeclarations() {
        declared.forEach((name, exists) -> unless(
                clients.getFirst().session.addresses().addressExists(name) == exists,
                "the confirmed %s of %s was undone", exists ? "declaration" : "deletion", name));
    }

    @Override
    void verify() {
        drain();
        checkDeclarations();
    }
}
