package io.sluicemq.server;

import io.sluicemq.api.users.UserRefused;
import io.sluicemq.base.option.Problem;
import io.sluicemq.broker.engine.BrokerEngine;
import io.sluicemq.broker.engine.Shortage;
import io.sluicemq.broker.flow.AddressLimits;
import io.sluicemq.broker.flow.AddressState;
import io.sluicemq.broker.flow.FullPolicy;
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
 * {"command": "reload"}               {@link Reload}, or "problems" if the file is invalid
 * {"command": "users"}                reloads the users file: the number of "users", or "problems"
 * </pre>
 */
final class AdminCommands implements AdminSocket.Commands {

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
        Reload reload(String by) throws ConfigException;
    }

    AdminCommands(BrokerEngine engine, Reloading reloading, UserRegistry users) {
        this.users = users;
        this.engine = engine;
        this.reloading = reloading;
    }

    @Override
    public CompletableFuture<ObjectNode> run(ObjectNode request) {
        String command = request.path("command").asString("");
        return switch (command) {
            case "why" -> {
                String subject = request.path("subject").asString(null);
                yield engine.addressStates(null, null, false)
                        .thenApply(states -> answer(why(states, subject)))
                        .thenCombine(engine.shortage(), AdminCommands::with);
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
            Reload reload = reloading.reload(SOCKET);
            ObjectNode answer = JSON.createObjectNode();
            answer.put("file", reload.file().toString());
            reload.applied().forEach(answer.putArray("applied")::add);
            reload.needRestart().forEach(answer.putArray("needRestart")::add);
            return CompletableFuture.completedFuture(answer);
        } catch (ConfigException e) {
            return CompletableFuture.completedFuture(problems(e));
        } catch (IllegalStateException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private CompletableFuture<ObjectNode> users() {
        try {
            return CompletableFuture.completedFuture(
                    JSON.createObjectNode().put("users", users.readAgain("sluicemq user, " + SOCKET)));
        } catch (ConfigException e) {
            return CompletableFuture.completedFuture(problems(e));
        } catch (UserRefused e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private static ObjectNode problems(ConfigException wrong) {
        ObjectNode answer = JSON.createObjectNode();
        ArrayNode problems = answer.putArray("problems");
        wrong.problems().stream().map(Problem::toString).forEach(problems::add);
        return answer;
    }

    private static ObjectNode answer(List<AddressState> states) {
        ObjectNode answer = JSON.createObjectNode();
        ArrayNode array = answer.putArray("addresses");
        states.stream()
                .sorted(Comparator.comparing(AddressState::virtualHost)
                        .thenComparing(AddressState::address)
                        .thenComparing(AddressState::kind))
                .limit(MAX_STATES)
                .forEach(state -> array.add(JSON.valueToTree(state)));
        answer.put("leftOff", Math.max(0, states.size() - MAX_STATES));
        return answer;
    }

    private static ObjectNode with(ObjectNode answer, Optional<Shortage> shortage) {
        shortage.ifPresent(found -> answer.set("shortage", JSON.valueToTree(found)));
        return answer;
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
        if (limits.policy() == FullPolicy.PAGE) {
            return isUsed(state.usedBytes(), limits.pageLimitBytes());
        }
        return isUsed(state.usedBytes(), limits.maxBytes()) || isUsed(state.usedMessages(), limits.maxMessages());
    }

    private static boolean isUsed(long used, long limit) {
        return limit != AddressLimits.NONE && used >= FULL * limit;
    }
}
