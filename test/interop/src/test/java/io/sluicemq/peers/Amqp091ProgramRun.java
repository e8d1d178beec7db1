package io.sluicemq.peers;

import static io.sluicemq.peers.Amqp091Programs.DEAD_LETTER_EXCHANGES;
import static io.sluicemq.peers.Amqp091Programs.QUEUES;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.awaitility.Awaitility.await;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.broker.settings.compatibility.CompatibilityEntry.Target;
import io.sluicemq.harness.BrokerUnderTest;
import io.sluicemq.harness.RealClients;
import io.sluicemq.peers.Amqp091ProgramClient.Event;
import io.sluicemq.peers.Amqp091Programs.Action;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.Date;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * One broker's side of an {@link Amqp091Lockstep}. Besides the program's clients, it has an observer that declares
 * missing resources, measures the queues and receives the dead letters. After a failure, its methods do nothing.
 */
final class Amqp091ProgramRun {

    private static final int OBSERVER = -1;
    private static final String DEAD = "dead";
    private static final String END_OF_STREAM = "end";
    private static final String MARKER = "marker";
    private static final Set<String> NO_POLICY_KEYS = Set.of("operator", "pattern", "rank", "apply-to", "exchange",
            Amqp091Lockstep.CANCEL_FIRST, Amqp091Lockstep.RELEASE_FIRST, Amqp091Lockstep.EMPTY_FIRST);

    final WireTrace trace = new WireTrace();
    final boolean hasShortTtl;
    final boolean hasShortExpiry;
    final Duration timeout;
    final Set<String> queues = new TreeSet<>();
    final Set<String> exchanges = new TreeSet<>();
    /** The events that the threads of the connections have recorded since the last observation. */
    final Queue<Event> arrived = new ConcurrentLinkedQueue<>();

    private final ManagedBroker broker;
    private final String virtualHost;
    private final Map<String, Target> types = new HashMap<>();
    private final Map<Integer, Amqp091ProgramClient> clients = new TreeMap<>();
    private final Map<String, Long> publishedAtNanos = new ConcurrentHashMap<>();
    private final List<String> transientIds = new ArrayList<>();
    private final Set<String> discarding = new TreeSet<>();
    private final Set<String> seenInQuorumQueues = new TreeSet<>();
    private final Set<String> policies = new TreeSet<>();
    private final Set<String> unread = ConcurrentHashMap.newKeySet();
    private final Set<String> received = ConcurrentHashMap.newKeySet();
    private final List<Event> observed = new ArrayList<>();
    private final Map<String, String> depths = new TreeMap<>();
    private final Semaphore markers = new Semaphore(0);
    private final StringBuilder line = new StringBuilder();
    private Connection observer;
    private Channel probe;
    private boolean restricted;
    private boolean reading;
    private volatile boolean derivesRedelivered;
    private int observations;

    private interface Operation {
        void run() throws Exception;
    }

    Amqp091ProgramRun(ManagedBroker broker, String virtualHost, List<WireStep> program, Duration timeout) {
        this.broker = broker;
        this.virtualHost = virtualHost;
        this.timeout = timeout;
        QUEUES.forEach(queue -> types.put(queue, TableEntries.typeOf(queue, program)));
        hasShortTtl = program.stream().anyMatch(step -> step.options().containsValue(Amqp091Programs.TTL_MILLIS));
        hasShortExpiry =
                program.stream().anyMatch(step -> step.options().containsValue(Amqp091Programs.EXPIRES_MILLIS));
    }

    private void attempt(Operation operation) {
        try {
            if (!trace.failed) {
                operation.run();
            }
        } catch (Exception e) {
            trace.fail(e);
        }
    }

    Connection newConnection(int client) throws IOException, TimeoutException {
        ConnectionFactory factory = RealClients.rabbitMq(BrokerUnderTest.at(broker.port()));
        factory.setVirtualHost(virtualHost);
        if (client == Amqp091Programs.RESTRICTED_CLIENT) {
            factory.setUsername(ManagedBroker.RESTRICTED_USER);
            factory.setPassword(ManagedBroker.RESTRICTED_USER);
        }
        factory.setRequestedHeartbeat(0);
        factory.setHandshakeTimeout((int) timeout.toMillis());
        factory.setChannelRpcTimeout((int) timeout.toMillis());
        // Consumers run on the thread that reads the socket, so that a response follows all earlier deliveries.
        factory.setSharedExecutor(new ScheduledThreadPoolExecutor(0) {
            @Override
            public void execute(Runnable task) {
                task.run();
            }
        });
        return factory.newConnection();
    }

    void connect() {
        attempt(() -> {
            boolean first = observer == null;
            observer = newConnection(OBSERVER);
            probe = observer.createChannel();
            if (first) {
                probe.queueDeclare(DEAD, true, false, false, null);
                probe.queuePurge(DEAD);
                for (String exchange : DEAD_LETTER_EXCHANGES) {
                    probe.exchangeDeclare(exchange, "fanout", true);
                    probe.queueBind(DEAD, exchange, "");
                }
            }
            observer.createChannel().basicConsume(DEAD, true, (_, message) -> onDeadLetter(message), _ -> {});
            queues.stream().filter(this::isStream).forEach(this::awaitStream);
        });
    }

    /** After a restart, RabbitMQ accepts connections before its streams accept consumers. */
    private void awaitStream(String queue) {
        await().atMost(timeout).pollInSameThread().pollDelay(Duration.ZERO).ignoreExceptions().untilAsserted(() -> {
            try (Connection connection = newConnection(OBSERVER)) {
                Channel channel = connection.createChannel();
                channel.basicQos(1);
                channel.basicConsume(queue, false, (_, _) -> {}, _ -> {});
            }
        });
    }

    /**
     * Waits until a persistent marker is confirmed and has passed the queue of dead letters. On SluiceMQ, whose queues
     * share one journal, all earlier records are then durable, and the dead letters ahead of the marker have arrived.
     */
    void flush() {
        attempt(() -> {
            try (Channel channel = observer.createChannel()) {
                channel.confirmSelect();
                channel.basicPublish("", DEAD, MessageProperties.MINIMAL_PERSISTENT_BASIC, MARKER.getBytes(UTF_8));
                channel.waitForConfirmsOrDie(timeout.toMillis());
            }
            if (!markers.tryAcquire(timeout.toMillis(), TimeUnit.MILLISECONDS)) {
                throw new TimeoutException("the marker did not arrive");
            }
        });
    }

    private void onDeadLetter(Delivery message) {
        if (idOf(message).equals(MARKER)) {
            markers.release();
            return;
        }
        Map<String, Object> headers = message.getProperties().getHeaders();
        String queue = String.valueOf(headers == null ? null : headers.get("x-last-death-queue"));
        // A broker can round the time of the publish down to a millisecond.
        boolean early = hasShortTtl && headers != null
                && String.valueOf(headers.get("x-last-death-reason")).equals("expired")
                && TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - publishedAtNanos.getOrDefault(idOf(message), 0L))
                        < Amqp091Programs.TTL_MILLIS - 10;
        onMessage(OBSERVER, (QUEUES.contains(queue) ? "dead from " + queue : "unrouted") + (early ? ", early" : ""),
                queue, message, true);
    }

    private static String idOf(Delivery message) {
        return new String(message.getBody(), UTF_8);
    }

    void onMessage(int client, String source, String queue, Delivery message, boolean noAck) {
        AMQP.BasicProperties properties = message.getProperties();
        boolean repeated = !received.add(idOf(message) + " in " + queue + (source.startsWith(DEAD) ? DEAD : ""));
        boolean redelivered = derivesRedelivered && types.get(queue) == Target.CLASSIC
                ? repeated
                : message.getEnvelope().isRedeliver();
        String text = idOf(message) + (redelivered ? " redelivered " : " ")
                + message.getEnvelope().getExchange() + "/" + message.getEnvelope().getRoutingKey() + " "
                + comparable(properties.getHeaders())
                + (properties.getExpiration() == null ? "" : " expiration " + properties.getExpiration());
        arrived.add(new Event(client, source, text, noAck ? 0 : message.getEnvelope().getDeliveryTag(),
                QUEUES.contains(queue) ? idOf(message) + " in " + queue : ""));
    }

    /**
     * After a restart, RabbitMQ's classic queues can set or omit {@code redelivered} wrongly. This run then reports
     * whether it has received a message before, which is the value that the other broker must send.
     */
    void deriveRedelivered() {
        derivesRedelivered = true;
    }

    private static Object comparable(Object value) {
        return switch (value) {
            case null -> Map.of();
            case Date _ -> "time";
            case List<?> list -> list.stream().map(Amqp091ProgramRun::comparable).toList();
            case Map<?, ?> table -> {
                Map<String, Object> sorted = new TreeMap<>();
                table.forEach((name, each) -> sorted.put(name.toString(), comparable(each)));
                yield sorted;
            }
            default -> value;
        };
    }

    /** Returns false if the step cannot have changed a queue or caused an event. */
    boolean perform(WireStep step) {
        boolean[] effect = {true};
        attempt(() -> {
            if (!step.target().isEmpty() && step.action() != Action.REPLACE && queues.add(step.target())) {
                discarding.add(step.target());
                probe.queueDeclare(step.target(), true, false, false,
                        Map.of(TableEntries.QUEUE_TYPE, types.get(step.target()).label()));
            }
            switch ((Action) step.action()) {
                case POLICY -> setPolicy(step);
                case PERMIT -> {
                    disconnect(step.client());
                    restricted = true;
                    Map<String, Object> permissions = new HashMap<>(ManagedBroker.ALL_PERMISSIONS);
                    permissions.replaceAll(step.options()::getOrDefault);
                    permit(permissions);
                }
                case WAIT -> excuse(QUEUES, List.copyOf(publishedAtNanos.keySet()));
                case RESTART -> {
                    disconnectClients();
                    observer.close();
                    excuse(QUEUES, transientIds);
                }
                default -> {
                    if (!clients.containsKey(step.client())) {
                        clients.put(step.client(), new Amqp091ProgramClient(this, step.client()));
                    }
                    effect[0] = clients.get(step.client()).run(step);
                }
            }
        });
        return effect[0];
    }

    private void permit(Map<String, Object> permissions) throws IOException, InterruptedException {
        broker.put("permissions/" + virtualHost + "/" + ManagedBroker.RESTRICTED_USER, permissions);
    }

    private void setPolicy(WireStep step) throws IOException, InterruptedException {
        String resource = step.target().isEmpty() ? step.text("exchange") : step.target();
        String path = (step.has("operator") ? "operator-policies/" : "policies/") + virtualHost + "/"
                + (step.has("pattern") ? "pattern" : "only-" + resource);
        Map<String, Object> definition = new TreeMap<>(step.options());
        definition.keySet().removeAll(NO_POLICY_KEYS);
        if (definition.isEmpty()) {
            if (policies.remove(path)) {
                broker.send("DELETE", path, Map.of());
            }
            return;
        }
        int status = broker.send("PUT", path, Map.of("definition", definition, "priority", step.number("rank"),
                "pattern", step.options().getOrDefault("pattern", "^" + resource + "$"), "apply-to",
                step.options().getOrDefault("apply-to", step.target().isEmpty() ? "exchanges" : "queues")))
                .statusCode();
        if (status < 300) {
            policies.add(path);
        } else {
            arrived.add(new Event(OBSERVER, "error", Integer.toString(status), 0, ""));
        }
    }

    /** Returns the name of an exchange, which is declared on its first use. */
    String exchange(String type) throws IOException {
        if (!type.isEmpty() && exchanges.add(type)) {
            probe.exchangeDeclare(type, type, true, false,
                    type.equals("direct") ? Map.of("alternate-exchange", exchange("fanout")) : null);
        }
        return type;
    }

    String newMessageId(boolean persistent) {
        String id = "m%02d".formatted(publishedAtNanos.size());
        publishedAtNanos.put(id, System.nanoTime());
        if (!persistent) {
            transientIds.add(id);
        }
        return id;
    }

    boolean isStream(String queue) {
        return types.get(queue) == Target.STREAM;
    }

    void onDeclared(WireStep step) {
        queues.add(step.target());
        if (!step.has("x-dead-letter-exchange")) {
            discarding.add(step.target());
        }
    }

    void onEmptied(String queue) {
        excuse(List.of(queue), List.copyOf(publishedAtNanos.keySet()));
    }

    void excuse(List<String> names, List<String> ids) {
        names.forEach(queue -> ids.forEach(id -> trace.excused.add(id + " in " + queue)));
    }

    /** Returns the events since the last accepted observation, and the state of the queues. */
    String observe() {
        attempt(() -> {
            depths.clear();
            for (String queue : List.copyOf(queues)) {
                measure(queue);
            }
            for (Amqp091ProgramClient client : clients.values()) {
                if (!client.consumers.isEmpty()) {
                    client.awaitDeliveries();
                }
            }
        });
        while (arrived.poll() instanceof Event event) {
            observed.add(event);
            if (!event.copy().isEmpty()) {
                trace.delivered.add(event.copy());
            }
        }
        return observation(false);
    }

    List<String> copies() {
        return observed.stream().map(Event::copy).toList();
    }

    /**
     * Only the events of one source have an order.
     *
     * @param anonymous whether to omit which of the messages that were returned to a quorum queue an event concerns
     */
    String observation(boolean anonymous) {
        observed.sort(Comparator.comparingInt(Event::client).thenComparing(Event::source));
        StringBuilder text = new StringBuilder();
        observed.forEach(event -> text.append(event.client() == OBSERVER ? "" : event.client() + " ")
                .append(event.source()).append(": ")
                .append(anonymous && seenInQuorumQueues.contains(event.copy()) ? "returned" : event.text())
                .append("; "));
        return text.append(depths).toString();
    }

    /**
     * RabbitMQ counts each client that holds messages of a quorum queue as a consumer. It reports the length of a stream
     * with a delay, so only the final length is compared.
     */
    private void measure(String queue) throws IOException {
        try {
            AMQP.Queue.DeclareOk found = probe.queueDeclarePassive(queue);
            Target type = types.get(queue);
            depths.put(queue, type == Target.STREAM && !reading
                    ? "stream"
                    : found.getMessageCount() + (type == Target.CLASSIC ? " for " + found.getConsumerCount() : ""));
            if (type != Target.STREAM && found.getMessageCount() == 0) {
                unread.remove(queue);
            }
        } catch (IOException e) {
            if (probe.isOpen() || !(probe.getCloseReason().getReason() instanceof AMQP.Channel.Close close)
                    || close.getReplyCode() != AMQP.NOT_FOUND) {
                throw e;
            }
            queues.remove(queue);
            probe = observer.createChannel();
        }
    }

    /** Adds the last observation to the line of the step, and lets the clients settle its deliveries. */
    void acceptObservation() {
        line.append(line.isEmpty() ? "" : " | ").append(observation(false));
        observations++;
        observed.stream().filter(event -> event.tag() > 0 && clients.containsKey(event.client()))
                .forEach(event -> clients.get(event.client()).onDelivered(event.tag(), observations));
        observed.stream().map(Event::copy)
                .filter(copy -> types.get(copy.substring(copy.lastIndexOf(' ') + 1)) == Target.QUORUM)
                .forEach(seenInQuorumQueues::add);
        observed.clear();
    }

    void endLine() {
        if (!trace.failed) {
            trace.lines.add(line.toString());
        }
        line.setLength(0);
    }

    boolean holdsDeliveries(int client) {
        return clients.containsKey(client) && clients.get(client).holdsDeliveries();
    }

    /** Returns the steps that end all consumers. */
    List<WireStep> cancellations() {
        List<WireStep> steps = new ArrayList<>();
        clients.forEach((number, client) -> steps
                .addAll(Collections.nCopies(client.consumers.size(), new WireStep(Action.CANCEL, number, ""))));
        return steps;
    }

    /** Returns the steps that close every channel that holds deliveries, or can receive some from a cancellation. */
    List<WireStep> releases() {
        return clients.keySet().stream().noneMatch(this::holdsDeliveries)
                ? List.of()
                : clients.values().stream().map(client -> client.mode).toList();
    }

    List<WireStep> purges() {
        return queues.stream().filter(queue -> !isStream(queue))
                .map(queue -> new WireStep(Action.PURGE, 0, queue)).toList();
    }

    /** Starts to read what remains in the queues. A stream ends at a marker. */
    void readQueues() {
        attempt(() -> {
            disconnectClients();
            reading = true;
            excuse(QUEUES, List.of(END_OF_STREAM)); // the stream can exist on the other broker alone
            discarding.stream().filter(queue -> !isStream(queue)).forEach(this::onEmptied);
            for (String queue : List.copyOf(queues)) {
                measure(queue);
                if (queues.contains(queue)) {
                    read(queue);
                }
            }
        });
    }

    private void read(String queue) throws IOException {
        unread.add(queue);
        boolean stream = isStream(queue);
        if (stream) {
            probe.basicPublish("", queue, null, END_OF_STREAM.getBytes(UTF_8));
        }
        Channel channel = observer.createChannel();
        channel.basicQos(1000);
        try {
            channel.basicConsume(queue, false, stream ? Map.of("x-stream-offset", "first") : null, (_, message) -> {
                onMessage(OBSERVER, "remains in " + queue, queue, message, true);
                if (idOf(message).equals(END_OF_STREAM)) {
                    unread.remove(queue);
                }
            }, _ -> {});
        } catch (IOException e) {
            if (!observer.isOpen()) {
                throw e;
            }
            unread.remove(queue);
            arrived.add(new Event(OBSERVER, "remains in " + queue, "unreadable", 0, ""));
        }
    }

    boolean hasReadQueues() {
        return unread.isEmpty();
    }

    private void disconnect(int number) {
        if (clients.remove(number) instanceof Amqp091ProgramClient client) {
            client.close();
        }
    }

    private void disconnectClients() {
        for (int number : List.copyOf(clients.keySet())) {
            disconnect(number);
        }
    }

    /** Leaves the virtual host as the next program expects it. */
    void close() {
        attempt(() -> {
            for (String queue : queues) {
                probe.queueDelete(queue);
            }
            for (String exchange : exchanges) {
                probe.exchangeDelete(exchange);
            }
            for (String policy : policies) {
                if (broker.send("DELETE", policy, Map.of()).statusCode() >= 300) {
                    throw new IOException("cannot delete " + policy);
                }
            }
            if (restricted) {
                permit(ManagedBroker.ALL_PERMISSIONS);
            }
        });
        clients.values().forEach(Amqp091ProgramClient::close);
        if (observer != null) {
            observer.abort((int) timeout.toMillis());
        }
    }
}
