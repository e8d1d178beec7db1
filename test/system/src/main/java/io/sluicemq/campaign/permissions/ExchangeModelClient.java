package io.sluicemq.campaign.permissions;

import io.sluicemq.campaign.permissions.PermissionModel.Violation;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The operations of the protocols that have exchanges and bindings. Each primitive throws if it is refused. */
abstract class ExchangeModelClient extends PermissionClient {

    ExchangeModelClient(String protocol, PermissionRound round, ModelUser user) {
        super(protocol, round, user);
        operations.put("declare queue", () -> {
            String name = round.name();
            Map<String, Object> arguments = queueArguments();
            boolean allowed = model.declareQueue(user, name, arguments);
            declareQueue(name, arguments);
            check(allowed, Violation.CONFIGURE, "declared the queue '" + name + "' with " + arguments);
        });
        operations.put("declare exchange", () -> {
            String name = round.name();
            String alternate = round.random.nextBoolean() ? null : round.exchange();
            boolean allowed = model.declareExchange(user, name, alternate);
            declareExchange(name, alternate == null ? Map.of() : Map.of("alternate-exchange", alternate));
            check(allowed, Violation.CONFIGURE, "declared the exchange '" + name + "' with alternate " + alternate);
        });
        operations.put("bind", () -> {
            String source = round.pick(List.of(PermissionModel.TOPICS, round.name()));
            String queue = round.name();
            String key = round.nameOrPattern();
            boolean allowed = model.bind(user, source, queue, key);
            bind(source, queue, key);
            check(allowed, Violation.CONFIGURE, "bound '" + queue + "' to '" + source + "' with key '" + key + "'");
        });
        operations.put("delete", () -> {
            String name = round.name();
            model.delete(user, name);
            delete(name, round.random.nextInt(3) == 0);
        });
        operations.put("purge", () -> {
            String queue = round.name();
            purge(queue);
            check(model.mayPurge(user, queue), Violation.DELETE, "purged '" + queue + "'");
        });
        operations.put("publish", () -> {
            String exchange = round.exchange();
            List<String> keys = new ArrayList<>(List.of(round.name()));
            Map<String, Object> headers = new HashMap<>(round.forgedHeaders());
            if (round.random.nextInt(3) == 0) {
                keys.add(round.name());
                headers.put(round.pick(List.of("CC", "BCC")), List.of(keys.getLast()));
            }
            String userId = round.random.nextInt(8) == 0 ? PermissionRound.VICTIM : null;
            publish(exchange, keys.getFirst(), headers, userId, model.publish(user, exchange, keys));
        });
        operations.put("receive", () -> receive(round.name()));
        operations.put("query", () -> query(round.name()));
    }

    Map<String, Object> queueArguments() {
        Map<String, Object> arguments = new HashMap<>();
        switch (round.random.nextInt(8)) {
            case 0 -> arguments.putAll(Map.of("x-message-ttl", 0, "x-dead-letter-exchange", round.exchange()));
            case 1 -> arguments.putAll(Map.of("x-message-ttl", 0, "x-dead-letter-exchange", round.exchange(),
                    "x-dead-letter-routing-key", round.name()));
            case 2 -> arguments.putAll(Map.of("x-message-ttl", 0, "x-expiry-address", round.name()));
            case 3, 4 -> arguments.put("x-topic", round.name());
            default -> {}
        }
        if (round.random.nextBoolean()) {
            arguments.put(round.pick(List.of("x-made-by-use", "x-shared", "core.anycast", "x-link")), true);
        }
        return arguments;
    }

    abstract void declareQueue(String name, Map<String, Object> arguments) throws Exception;

    abstract void declareExchange(String name, Map<String, Object> arguments) throws Exception;

    abstract void bind(String exchange, String queue, String key) throws Exception;

    abstract void delete(String name, boolean exchange) throws Exception;

    abstract void purge(String queue) throws Exception;

    abstract void publish(String exchange, String key, Map<String, Object> headers, String userId, String body)
            throws Exception;

    /** Passes some messages of the queue to {@link PermissionModel#received}. */
    abstract void receive(String queue) throws Exception;

    /** Asks for a queue or an exchange, and checks what the answer reveals. */
    abstract void query(String name) throws Exception;
}
