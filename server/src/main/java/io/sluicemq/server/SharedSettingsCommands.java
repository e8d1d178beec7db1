package io.sluicemq.server;

import io.sluicemq.management.AdminSocket;
import io.sluicemq.management.http.LeaderForwarder;
import io.sluicemq.management.http.route.ApiJson;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.node.ObjectNode;

/**
 * The admin socket commands with which any node changes the cluster's users and configuration. They run on the leader.
 *
 * <pre>
 * {"command": "stored-users"}                            the text of the users file, as "users"
 * {"command": "stored-users", "before": …, "after": …}   replaces some users if they are unchanged
 * {"command": "configure", "configuration": …}           replaces the shared configuration
 * </pre>
 *
 * @param others serves all other commands
 */
record SharedSettingsCommands(BrokerRuntime runtime, AdminSocket.Handler others) implements AdminSocket.Handler {
    static void reconfigureLeader(
            LeaderForwarder leader, ObjectNode configuration, String actor, List<String> applied,
            List<String> needRestart) {
        ObjectNode request = ApiJson.object().put("command", "configure").put("actor", actor);
        ObjectNode response = leader.forwardCommand(request.set("configuration", configuration));
        response.path("applied").forEach(each -> applied.add(each.asString()));
        response.path("needRestart").forEach(each -> needRestart.add(each.asString()));
    }

    @Override
    public CompletableFuture<ObjectNode> handle(ObjectNode request) {
        return switch (request.path("command").asString("")) {
            case "stored-users" -> CompletableFuture.supplyAsync(() -> users(request), Thread::startVirtualThread);
            case "configure" -> CompletableFuture.supplyAsync(() -> configure(request), Thread::startVirtualThread);
            default -> others.handle(request);
        };
    }

    private ObjectNode users(ObjectNode request) {
        runtime.requireServing();
        if (!request.has("after")) {
            return ApiJson.object().put("users", runtime.users().storedText().orElse(""));
        }
        runtime.users().compareAndSet(
                request.path("before").asString(), request.path("after").asString(), "sluicemq user, the admin socket");
        return ApiJson.object();
    }

    private ObjectNode configure(ObjectNode request) {
        if (!(request.path("configuration") instanceof ObjectNode configuration)) {
            throw new IllegalArgumentException("configuration is missing from the request");
        }
        List<String> applied = new ArrayList<>();
        List<String> needRestart = new ArrayList<>();
        runtime.settings().reconfigure(configuration, request.path("actor").asString(), applied, needRestart);
        applied.addAll(runtime.requireServing().declare(runtime.effectiveConfig()));
        ObjectNode response = ApiJson.object();
        applied.forEach(response.putArray("applied")::add);
        needRestart.forEach(response.putArray("needRestart")::add);
        return response;
    }
}
