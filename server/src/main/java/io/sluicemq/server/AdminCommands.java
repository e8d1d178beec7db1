package io.sluicemq.server;

import io.sluicemq.api.users.UserChangeException;
import io.sluicemq.base.option.ConfigProblem;
import io.sluicemq.broker.engine.BrokerEngine;
import io.sluicemq.broker.engine.ResourceAlarm;
import io.sluicemq.broker.flow.AddressFullPolicy;
import io.sluicemq.broker.flow.AddressLimits;
import io.sluicemq.broker.flow.AddressState;
import io.sluicemq.management.AdminSocket;
import io.sluicemq.server.config.ConfigException;
import io.sluicemq.server.users.UserRegistry;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Handles {@link AdminSocket} requests, on the socket's thread.
 *
 * <pre>
 * {"command": "why", "subject": S}    full or blocking addresses, filtered by address or connection name S
 * {"command": "addresses"}            all addresses
 * {"command": "reload"}               {@link ReloadResult}, or "problems" if the file is invalid
 * {"command": "users"}                reloads the users file: the number of "users", or "problems"
 * </pre>
 */
final class AdminCommands implements AdminSocket.Handler {

    /** Maximum addresses per response; the response reports how many were omitted. */
    private static final int MAX_STATES = 10_000;

    /** At this fraction of its limit, an address is full for most messages. */
    private static final double FULL = 0.95;

    /** The actor recorded in the audit log. File permissions restrict access to the socket. */
    private static final String SOCKET = "the admin socket";

    private static final JsonMapper JSON = JsonMapper.builder().build();

    private final BrokerEngine engine;
    private final Reloading reloading;
    private final UserRegistry users;

    interface Reloading {
        ReloadResult reload(String actor) throws ConfigException;
    }

    AdminCommands(BrokerEngine engine, Reloading reloading, UserRegistry users) {
        this.users = users;
        this.engine = engine;
        this.reloading = reloading;
    }

    @Override
    public CompletableFuture<ObjectNode> handle(ObjectNode request) {
        String command = request.path("command").asString("");
        return switch (command) {
            case "why" -> {
                String subject = request.path("subject").asString(null);
                yield engine.addressStates(null, null, false)
                        .thenApply(states -> answer(why(states, subject)))
                        .thenCombine(engine.resourceAlarm(), AdminCommands::with);
            }
            case "addresses" -> engine.addressStates(null, null, false).thenApply(AdminCommands::answer);
            case "reload" -> reload();
            case "users" -> users();
            default -> throw new IllegalArgumentException(
                    "unknown command '" + command + "': expected one of why, addresses, reload, users");
        };
    }

    private CompletableFuture<ObjectNode> reload() {
        try {
            ReloadResult reload = reloading.reload(SOCKET);
            ObjectNode response = JSON.createObjectNode();
            response.put("file", reload.file().toString());
            reload.applied().forEach(response.putArray("applied")::add);
            reload.needRestart().forEach(response.putArray("needRestart")::add);
            return CompletableFuture.completedFuture(response);
        } catch (ConfigException e) {
            return CompletableFuture.completedFuture(problems(e));
        } catch (IllegalStateException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private CompletableFuture<ObjectNode> users() {
        try {
            return CompletableFuture.completedFuture(
                    JSON.createObjectNode().put("users", users.reloadFile("sluicemq user, " + SOCKET)));
        } catch (ConfigException e) {
            return CompletableFuture.completedFuture(problems(e));
        } catch (UserChangeException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private static ObjectNode problems(ConfigException error) {
        ObjectNode response = JSON.createObjectNode();
        ArrayNode problems = response.putArray("problems");
        error.problems().stream().map(ConfigProblem::toString).forEach(problems::add);
        return response;
    }

    private static ObjectNode answer(List<AddressState> states) {
        ObjectNode response = JSON.createObjectNode();
        ArrayNode array = response.putArray("addresses");
        states.stream()
                .sorted(Comparator.comparing(AddressState::virtualHost)
                        .thenComparing(AddressState::address)
                        .thenComparing(AddressState::kind))
                .limit(MAX_STATES)
                .forEach(state -> array.add(JSON.valueToTree(state)));
        response.put("leftOff", Math.max(0, states.size() - MAX_STATES));
        return response;
    }

    private static ObjectNode with(ObjectNode response, Optional<ResourceAlarm> shortage) {
        shortage.ifPresent(found -> response.set("shortage", JSON.valueToTree(found)));
        return response;
    }

    /** Selects the addresses and blocked producers that match {@code subject}. */
    static List<AddressState> why(List<AddressState> all, String subject) {
        if (subject == null) {
            return all.stream().filter(state -> !state.waiting().isEmpty() || isFull(state)).toList();
        }
        return all.stream()
                .map(state -> state.address().equals(subject) ? state : withWaiting(state, subject))
                .filter(state -> state.address().equals(subject) || !state.waiting().isEmpty())
                .toList();
    }

    private static AddressState withWaiting(AddressState state, String connection) {
        return new AddressState(
                state.virtualHost(),
                state.address(),
                state.kind(),
                state.limits(),
                state.usedBytes(),
                state.usedMessages(),
                state.highestBytes(),
                state.creditBytes(),
                state.creditMessages(),
                state.droppedMessages(),
                state.refusedMessages(),
                state.waiting().stream()
                        .filter(producer -> producer.connection().contains(connection))
                        .toList(),
                state.queues());
    }

    private static boolean isFull(AddressState state) {
        AddressLimits limits = state.limits();
        if (limits.policy() == AddressFullPolicy.PAGE) {
            return isUsed(state.usedBytes(), limits.pageLimitBytes());
        }
        return isUsed(state.usedBytes(), limits.maxBytes()) || isUsed(state.usedMessages(), limits.maxMessages());
    }

    private static boolean isUsed(long used, long limit) {
        return limit != AddressLimits.NONE && used >= FULL * limit;
    }
}
