package io.sluicemq.peers;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.rabbitmq.client.amqp.AddressBuilder;
import com.rabbitmq.client.amqp.AmqpException;
import com.rabbitmq.client.amqp.Connection;
import com.rabbitmq.client.amqp.Consumer;
import com.rabbitmq.client.amqp.ConsumerBuilder;
import com.rabbitmq.client.amqp.ConsumerBuilder.StreamOffsetSpecification;
import com.rabbitmq.client.amqp.Environment;
import com.rabbitmq.client.amqp.Management;
import com.rabbitmq.client.amqp.Message;
import com.rabbitmq.client.amqp.Publisher;
import com.rabbitmq.client.amqp.PublisherBuilder;
import com.rabbitmq.client.amqp.Requester;
import com.rabbitmq.client.amqp.Resource;
import io.sluicemq.peers.Amqp10Programs.Action;
import io.sluicemq.testkit.ShortWait;
import io.sluicemq.testkit.TestDeadline;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Runs a program of {@link Amqp10Programs} with RabbitMQ's AMQP 1.0 client. */
final class Amqp10ProgramRun implements SurfaceRun {

    /** Is observed if the step has returned a message to a queue with a delivery limit, at or after a release. */
    static final String RETURNED_AFTER_RELEASE = "returned-after-release";
    /** Is observed once two steps have returned messages to the quorum queue. */
    static final String RETURNED_TWICE = "returned-twice";
    /** Is observed if the step has closed a consumer or its connection. */
    static final String CLOSED_CONSUMER = "closed-consumer";
    /** Is observed once the program has declared a quorum queue or a stream. */
    static final String STORES_TRANSIENT = "stores-transient";

    private static final Pattern CODE = Pattern.compile("(?<=code: )\\d{3}|amqp:[a-z:-]+");
    private static final Map<String, Object> ANNOTATIONS = Map.of("x-opt-reason", "invalid", "x-opt-attempt", 2);

    private static final class Receiver {
        final List<Map<String, String>> messages = new CopyOnWriteArrayList<>();
        final Queue<Consumer.Context> unsettled = new ConcurrentLinkedQueue<>();
        final CompletableFuture<Throwable> closed = new CompletableFuture<>();
        Consumer consumer;
        int client;
        /** The numbers of messages in the last observation, and in the last one of the previous step. */
        int observed;
        int compared;
    }

    private record Sender(Publisher publisher, CompletableFuture<Throwable> closed) {}

    private final Environment environment;
    private final ManagedBroker broker;
    private final String virtualHost;
    private final Map<Integer, Connection> connections = new TreeMap<>();
    /** The keys of both maps start with the number of the client. */
    private final Map<String, Receiver> receivers = new TreeMap<>();
    private final Map<String, Sender> senders = new TreeMap<>();
    private final Set<String> queues = new TreeSet<>();
    private Map<String, String> response;
    private boolean hasDeliveryLimit;
    private boolean released;
    private boolean returned;
    private int returns;

    Amqp10ProgramRun(Environment environment, ManagedBroker broker, String virtualHost) {
        this.environment = environment;
        this.broker = broker;
        this.virtualHost = virtualHost;
    }

    private Connection connection(int client) {
        String user = client == 0 ? "guest" : ManagedBroker.RESTRICTED_USER;
        return connections.computeIfAbsent(client, _ -> environment.connectionBuilder()
                .uri("amqp://%s:%s@127.0.0.1:%d/%s".formatted(user, user, broker.port(), virtualHost))
                .recovery().activated(false).connectionBuilder().build());
    }

    @Override
    public Map<String, String> perform(WireStep step) throws Exception {
        receivers.values().removeIf(each -> each.closed.isDone());
        receivers.values().forEach(each -> each.compared = each.observed);
        response = new TreeMap<>(Map.of(OUTCOME, OK));
        returned = false;
        try {
            dispatch(step, step.target(), connection(step.client()).management());
        } catch (AmqpException | IllegalArgumentException e) {
            refuse(e);
        }
        if (mayHaveEndedSession(step)) {
            disconnect(step.client());
        }
        return response;
    }

    /** After a missing permission, RabbitMQ ends the session, and the client cannot use its connection reliably. */
    private boolean mayHaveEndedSession(WireStep step) {
        return step.client() > 0 && (step.action() == Action.PUBLISH || step.action() == Action.CONSUME)
                && SurfaceLockstep.isRefused(response);
    }

    private void refuse(Throwable error) {
        response.put(OUTCOME, describe(error));
        response.put(REASON, String.valueOf(error.getMessage()));
    }

    /** Returns the type of the exception, with the status code or error condition. */
    private static String describe(Throwable error) {
        Matcher code = CODE.matcher(String.valueOf(error.getMessage()));
        return error.getClass().getSimpleName() + (code.find() ? " " + code.group() : "");
    }

    private void dispatch(WireStep step, String name, Management management) throws Exception {
        String key = step.client() + " " + name;
        String queue = (String) step.options().get("queue");
        String exchange = (String) step.options().get("exchange");
        switch ((Action) step.action()) {
            case DECLARE_QUEUE -> declareQueue(step, management.queue(name));
            case QUEUE_INFO -> respond(management.queueInfo(name));
            case PURGE -> response.put("purged", "" + management.queuePurge(name).messageCount());
            case DELETE_QUEUE -> management.queueDelete(name);
            case DECLARE_EXCHANGE -> management.exchange(name).type(step.text("type"))
                    .autoDelete(step.has("auto-delete")).arguments(step.optionsLike("alternate-exchange")).declare();
            case DELETE_EXCHANGE -> management.exchangeDelete(name);
            case BIND -> {
                var binding = management.binding().sourceExchange(name).key(step.text("key"))
                        .arguments(step.optionsLike("color"));
                (queue == null ? binding.destinationExchange(exchange) : binding.destinationQueue(queue)).bind();
            }
            case UNBIND -> {
                var binding = management.unbind().sourceExchange(name).key(step.text("key"))
                        .arguments(step.optionsLike("color"));
                (queue == null ? binding.destinationExchange(exchange) : binding.destinationQueue(queue)).unbind();
            }
            case PUBLISH -> publish(step);
            case CONSUME -> receivers.computeIfAbsent(key, _ -> consume(step));
            case SETTLE -> settle(step);
            case PAUSE, UNPAUSE, CANCEL -> {
                if (receivers.get(key) instanceof Receiver receiver) {
                    switch ((Action) step.action()) {
                        case PAUSE -> receiver.consumer.pause();
                        case UNPAUSE -> receiver.consumer.unpause();
                        default -> {
                            recordReturn(key, true);
                            receivers.remove(key).consumer.close();
                        }
                    }
                    flush(step.client());
                }
            }
            case REQUEST -> request(connection(0));
            case RECONNECT -> disconnect(step.client());
            case PERMIT -> {
                disconnect(step.client()); // RabbitMQ caches the permissions of a session
                Map<String, Object> permissions = new HashMap<>(ManagedBroker.ALL_PERMISSIONS);
                permissions.putAll(step.options());
                broker.put("permissions/" + virtualHost + "/" + ManagedBroker.RESTRICTED_USER, permissions);
            }
        }
    }

    private void declareQueue(WireStep step, Management.QueueSpecification queue) {
        step.optionsLike("x-.*").forEach(queue::argument);
        switch (step.target()) {
            case Amqp10Programs.QUORUM -> queue.type(Management.QueueType.QUORUM);
            case Amqp10Programs.STREAM -> queue.type(Management.QueueType.STREAM);
            default -> queue.exclusive(step.target().equals(Amqp10Programs.EXCLUSIVE))
                    .autoDelete(step.has("auto-delete"));
        }
        respond(queue.declare());
        queues.add(step.target());
        hasDeliveryLimit |= step.has("x-delivery-limit");
    }

    private void respond(Management.QueueInfo queue) {
        response.putAll(Map.of("name", queue.name(), "type", "" + queue.type(), "durable", "" + queue.durable(),
                "exclusive", "" + queue.exclusive(), "auto-delete", "" + queue.autoDelete(),
                "arguments", new TreeMap<>(queue.arguments()).toString(), "counts", counts(queue),
                "leader-is-member", "" + queue.members().contains(queue.leader())));
    }

    /** RabbitMQ updates the counts of a stream only every few seconds. */
    private static String counts(Management.QueueInfo queue) {
        return queue.type() == Management.QueueType.STREAM
                ? "exists"
                : queue.messageCount() + " ready, " + queue.consumerCount() + " consumers";
    }

    private static Resource.StateListener completing(CompletableFuture<Throwable> closed) {
        return change -> {
            if (change.currentState() == Resource.State.CLOSED) {
                closed.complete(change.failureCause() == null ? new AmqpException("closed") : change.failureCause());
            }
        };
    }

    private static void address(WireStep step, AddressBuilder<?> address) {
        if (step.has("key")) {
            address.exchange(step.target());
            address.key(step.text("key"));
        } else {
            address.queue(step.target());
        }
    }

    /** Keeps a publisher for as long as its messages are accepted, so that it can outlive its destination. */
    private void publish(WireStep step) throws Exception {
        boolean anonymous = step.has("anonymous");
        String key = step.client() + (anonymous ? "" : " " + step.target() + step.optionsLike("key"));
        Sender sender = senders.remove(key);
        boolean reused = sender != null && !sender.closed.isDone();
        if (!reused) {
            CompletableFuture<Throwable> closed = new CompletableFuture<>();
            PublisherBuilder builder = connection(step.client()).publisherBuilder().listeners(completing(closed));
            if (!anonymous) {
                address(step, builder);
            }
            sender = new Sender(builder.build(), closed);
        }
        Message message = Amqp10MessageFields.write(step, sender.publisher.message());
        if (anonymous) {
            Message.MessageAddressBuilder to = message.toAddress();
            address(step, to);
            message = to.message();
        }
        CompletableFuture<Publisher.Context> settled = new CompletableFuture<>();
        sender.publisher.publish(message, settled::complete);
        CompletableFuture.anyOf(settled, sender.closed).get(TestDeadline.SECONDS, TimeUnit.SECONDS);
        Publisher.Context outcome = settled.getNow(null);
        if (outcome != null && outcome.status() == Publisher.Status.ACCEPTED) {
            senders.put(key, sender);
            return;
        }
        try {
            flush(step.client());
        } catch (NullPointerException abandoned) {
            // After RabbitMQ has ended the session, the client can fail a pending request without an exception.
            sender.closed.get(TestDeadline.SECONDS, TimeUnit.SECONDS);
        }
        if (reused && !anonymous) {
            // A detach follows if the destination was deleted, and the client reports it on another thread.
            sender.closed.copy().completeOnTimeout(null, ShortWait.millis(1_000), TimeUnit.MILLISECONDS).join();
        }
        if (sender.closed.isDone()) {
            refuse(sender.closed.join());
        } else {
            response.put(OUTCOME, outcome.status().name());
            response.put(REASON, outcome.failureCause() == null ? "" : "" + outcome.failureCause().getMessage());
        }
        sender.publisher.close();
    }

    private Receiver consume(WireStep step) {
        Receiver receiver = new Receiver();
        ConsumerBuilder builder = connection(step.client()).consumerBuilder().queue(step.target())
                .listeners(completing(receiver.closed)).messageHandler((context, message) -> {
                    if (!step.has("pre-settled")) {
                        receiver.unsettled.add(context);
                    }
                    receiver.messages.add(Amqp10MessageFields.read(message));
                });
        if (!step.target().equals(Amqp10Programs.STREAM)) {
            builder.priority(step.client()); // determines which of two consumers receives a message
        }
        step.options().forEach((option, value) -> {
            switch (option) {
                case "credits" -> builder.initialCredits((Integer) value);
                case "pre-settled" -> builder.preSettled();
                case "color" -> builder.stream().filter().property(option, value.toString());
                case "subject" -> builder.stream().filter().subject(value.toString());
                case "sql" -> builder.stream().filter().sql(value.toString());
                case "filter-value" -> builder.stream().filterValues(value.toString());
                case String _ when value.equals("first") -> builder.stream().offset(StreamOffsetSpecification.FIRST);
                case String _ when value.equals("next") -> builder.stream().offset(StreamOffsetSpecification.NEXT);
                default -> builder.stream().offset(Long.parseLong(value.toString()));
            }
        });
        receiver.consumer = builder.build();
        receiver.client = step.client();
        flush(step.client());
        return receiver;
    }

    /** Settles the oldest deliveries of the first consumer of the queue that has any. */
    private void settle(WireStep step) {
        Receiver receiver = connections.keySet().stream().map(client -> receivers.get(client + " " + step.target()))
                .filter(each -> each != null && !each.unsettled.isEmpty()).findFirst().orElse(null);
        if (receiver == null) {
            return;
        }
        if (step.text("outcome").startsWith("requeue")) {
            recordReturn(receiver.client + " " + step.target(), !step.text("outcome").equals("requeue-failed"));
        }
        Consumer.Context context = receiver.unsettled.remove();
        if (step.has("batch") && !receiver.unsettled.isEmpty() && !step.text("outcome").startsWith("requeue")) {
            Consumer.BatchContext batch = context.batch(2);
            batch.add(context);
            batch.add(receiver.unsettled.remove());
            context = batch;
        }
        switch (step.text("outcome")) {
            case "accept" -> context.accept();
            case "discard" -> context.discard();
            case "discard-annotated" -> context.discard(ANNOTATIONS);
            case "requeue" -> context.requeue();
            case "requeue-failed" -> context.requeue(Map.of(), true);
            default -> context.requeue(ANNOTATIONS);
        }
        response.put(OUTCOME, OK + ", settled");
        flush(receiver.client);
    }

    private void request(Connection connection) throws Exception {
        String queue = connection.management().queue().exclusive(true).declare().name();
        try (var _ = connection.responderBuilder().requestQueue(queue)
                .handler((context, request) -> context.message(request.body())).build();
                Requester requester = connection.requesterBuilder().requestAddress().queue(queue).requester().build()) {
            response.put("reply", new String(requester.publish(requester.message("ping".getBytes(UTF_8)))
                    .get(TestDeadline.SECONDS, TimeUnit.SECONDS).body(), UTF_8));
        }
    }

    /** A round trip follows the frames that have no response. */
    private void flush(int client) {
        stateOf(connection(client), Amqp10Programs.DEAD);
    }

    private static String stateOf(Connection connection, String queue) {
        try {
            return counts(connection.management().queueInfo(queue));
        } catch (AmqpException e) {
            return describe(e);
        }
    }

    @Override
    public Map<String, String> observe(WireStep step) {
        Map<String, String> fields = new TreeMap<>();
        queues.stream().filter(queue -> mayChange(step, queue) || mayHaveEndedSession(step))
                .forEach(queue -> fields.put("queue[" + queue + "]", stateOf(connection(0), queue)));
        if (Set.of(Action.CANCEL, Action.RECONNECT, Action.PERMIT).contains((Action) step.action())
                || mayHaveEndedSession(step)) {
            fields.put(CLOSED_CONSUMER, "");
        }
        if (returns > 1) {
            fields.put(RETURNED_TWICE, "");
        }
        if (hasDeliveryLimit && released && returned) {
            fields.put(RETURNED_AFTER_RELEASE, "");
        }
        if (queues.contains(Amqp10Programs.QUORUM) || queues.contains(Amqp10Programs.STREAM)) {
            fields.put(STORES_TRANSIENT, "");
        }
        receivers.forEach((key, receiver) -> {
            List<Map<String, String>> messages = List.copyOf(receiver.messages);
            receiver.observed = messages.size();
            fields.put("consumer[" + key + "]", receiver.closed.isDone() ? describe(receiver.closed.join()) : "open");
            fields.put("received[" + key + "]", messages.stream().map(each -> each.get("body")).toList().toString());
            for (int i = receiver.compared; i < messages.size(); i++) {
                String prefix = "message[" + key + " " + i + "].";
                messages.get(i).forEach((name, value) -> fields.put(prefix + name, value));
            }
        });
        return fields;
    }

    /** Saves round trips. Each program ends by consuming every queue, which reveals any other change. */
    private static boolean mayChange(WireStep step, String queue) {
        return switch ((Action) step.action()) {
            case DECLARE_QUEUE, QUEUE_INFO, DECLARE_EXCHANGE, DELETE_EXCHANGE, BIND, UNBIND, REQUEST -> false;
            case RECONNECT, PERMIT -> true;
            default -> step.has("key") ? !queue.equals(Amqp10Programs.DEAD) : queue.equals(step.target());
        };
    }

    @Override
    public boolean isEventual(WireStep step, String field) {
        return !field.startsWith("message.");
    }

    @Override
    public boolean mayAdd(String field) {
        return false;
    }

    private void recordReturn(String key, boolean withoutFailure) {
        if (key.endsWith(Amqp10Programs.QUORUM) && receivers.containsKey(key)
                && !receivers.get(key).unsettled.isEmpty()) {
            returned = true;
            returns++;
            released |= withoutFailure;
        }
    }

    private void disconnect(int client) {
        recordReturn(client + " " + Amqp10Programs.QUORUM, true);
        connections.remove(client).close();
        receivers.keySet().removeIf(key -> key.startsWith("" + client));
        senders.keySet().removeIf(key -> key.startsWith("" + client));
    }

    @Override
    public void close() {
        connections.values().forEach(Connection::close);
    }
}
