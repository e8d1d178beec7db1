package io.sluicemq.management.http.shard;

import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.QueueView;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.bridge.BridgePolicy;
import io.sluicemq.api.bridge.BridgeStatus;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.api.topology.ServiceNames;
import io.sluicemq.management.http.route.ApiRequest;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/** Finds what, on this shard, keeps a draining shard from being removed. Reads no cache. */
record DrainProgress(BrokerAdmin broker, ServerAdmin server, ApiRequest call, ShardList list) {

    private static final int MAX_LISTED = 3;

    /** Returns one phrase for each obstacle. */
    List<String> remaining(String draining) {
        if (!list.isDraining(draining)) {
            return List.of("shard " + list.self() + " does not know of the drain yet");
        }
        List<BridgeStatus> links = call.await(server.links().status());
        List<String> found = new ArrayList<>();
        boolean self = draining.equals(list.self());
        if (self) {
            addConnections(links, found);
            addMessages(links, found);
            addBranches(found);
        }
        for (BridgeStatus peer : links) {
            long open = peer.links().stream().mapToLong(each -> each.inDoubt() + (self ? 0 : each.unsettled())).sum();
            if (open > 0 && (self || peer.mode() == BridgePolicy.Mode.SHARD && peer.name().equals(draining))) {
                found.add(open + " messages between shard " + list.self() + " and " + peer.mode().kind() + " "
                        + peer.name() + " are in flight or in doubt");
            }
        }
        return found;
    }

    private void addConnections(List<BridgeStatus> links, List<String> found) {
        long clients =
                call.await(broker.connections()).stream().filter(each -> !each.user().equals(ShardNetwork.USER))
                        .count();
        if (clients > 0) {
            found.add(clients + " connections are open");
        }
        links.stream().filter(each -> each.configuredHere() && each.mode() != BridgePolicy.Mode.SHARD).forEach(
                each -> found.add(each.mode().kind() + " " + each.name() + " must be removed from the configuration"));
    }

    private void addMessages(List<BridgeStatus> links, List<String> found) {
        List<QueueView> holders = broker.virtualHosts().stream()
                .flatMap(host -> call.await(broker.describeQueues(broker.queues(host))).stream())
                .filter(each -> held(each) > 0 && !each.name().equals(ServiceNames.RETAINED_QUEUE))
                .sorted(Comparator.comparingLong(each -> -held(each)))
                .toList();
        if (holders.size() > MAX_LISTED) {
            found.add(holders.stream().mapToLong(DrainProgress::held).sum() + " messages in " + holders.size()
                    + " queues");
        }
        holders.stream().limit(MAX_LISTED)
                .forEach(queue -> found.add(held(queue) + " messages in queue '" + queue.name()
                        + "' of vhost '" + queue.descriptor().virtualHost() + "'" + obstacle(queue, links)));
    }

    private static long held(QueueView queue) {
        return queue.messages() + queue.deferredMessages() + queue.pendingDeadLetters();
    }

    private static String obstacle(QueueView queue, List<BridgeStatus> links) {
        if (!queue.descriptor().shared() && !queue.descriptor().isInternal()) {
            return ", which only this shard has: move or delete them";
        }
        return Stream.concat(links.stream().filter(peer -> peer.virtualHost().equals(queue.descriptor().virtualHost()))
                .flatMap(peer -> peer.links().stream()
                        .filter(link -> link.queue().equals(queue.name()) && link.state().isBlocked())
                        .map(link -> peer.mode().kind() + " " + peer.name() + ": "
                                + String.join(": ", link.reasons()))),
                Stream.of("dead letters wait for their target").filter(_ -> queue.pendingDeadLetters() > 0))
                .findFirst().map(reason -> " (" + reason + ")").orElse("");
    }

    private void addBranches(List<String> found) {
        broker.virtualHosts().stream().flatMap(host -> call.await(broker.xaBranches(host)).stream()).limit(MAX_LISTED)
                .forEach(
                        branch -> found.add("XA branch " + branch.xid() + " of vhost '" + branch.virtualHost() + "' is "
                                + branch.state() + ": its transaction manager or 'sluicemq xa' must complete it"));
    }
}
