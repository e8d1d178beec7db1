package io.sluicemq.peers;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.Envelope;
import com.rabbitmq.client.GetResponse;
import com.rabbitmq.client.ShutdownSignalException;
import io.sluicemq.peers.Amqp091Programs.Action;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Date;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ScheduledThreadPoolExecutor;

/**
 * Runs a program of {@link Amqp091Programs} with RabbitMQ's Java client. A passive declaration is a round trip through
 * the channel and the queue, so a step is complete when such declarations no longer show a change.
 */
final class Amqp091ProgramRun {

    private static final String DEAD = ".dead";

    /** @param tag 0 unless the event is a delivery that needs an acknowledgement */
    private record Event(String source, String text, long tag, int step) {}

    private final ConnectionFactory factory = new ConnectionFactory();
    private final String prefix;
    private final Duration timeout;
    private final WireTrace trace = new WireTrace();
    private final Map<Integer, Client> clients = new TreeMap<>();
    private final Set<String> queues = new TreeSet<>();
    private final Set<String> exchanges = new TreeSet<>();
    private final List<String> published = new ArrayList<>();
    private final Queue<String> delivered = new ConcurrentLinkedQueue<>();
    private final Map<String, String> depths = new TreeMap<>();
    private volatile int stepIndex;

    Amqp091ProgramRun(int port, String name, Duration timeout) {
        this.prefix = name + ".";
        this.timeout = timeout;
        factory.setHost("127.0.0.1");
        factory.setPort(port);
        factory.setAutomaticRecoveryEnabled(false);
        factory.setChannelRpcTimeout((int) timeout.toMillis());
        // Consumers run on the thread that reads the socket, so that a response follows all earlier deliveries.
        factory.setSharedExecutor(new ScheduledThreadPoolExecutor(0) {
            @Override
            public void execute(Runnable task) {
                task.run();
            }
        });
    }

    WireTrace execute(List<WireStep> program) {
        try {
            for (int i = 0; i < program.size(); i++) {
                stepIndex = i;
                if (program.get(i).has("acknowledge-first")) {
                    acknowledgeAll();
                }
                client(program.get(i).client()).run(program.get(i));
                endLine();
            }
            drain();
            trace.delivered.addAll(delivered);
        } catch (Exception e) {
            trace.fail(e);
        } finally {
            clients.values().forEach(client -> client.connection.abort((int) timeout.toMillis()));
        }
        return trace;
    }

    private void acknowledgeAll() throws Exception {
        for (Client client : clients.values()) {
            if (!client.unacknowledged.isEmpty()) {
                client.run(new WireStep(Action.ACK, 0, "").with("multiple", true)
                        .with("index", client.unacknowledged.size() - 1));
            }
            client.run(new WireStep(Action.COMMIT, 0, ""));
        }
    }

    private Client client(int number) throws Exception {
        if (!clients.containsKey(number)) {
            clients.put(number, new Client(factory.newConnection()));
        }
        return clients.get(number);
    }

    /** Only the events of one source have an order. */
    private void endLine() {
        StringBuilder line = new StringBuilder();
        clients.forEach((number, client) -> {
            List<Event> events = new ArrayList<>();
            while (client.events.poll() instanceof Event event) {
                events.add(event);
            }
            events.sort(Comparator.comparing(Event::source));
            events.forEach(event -> line.append("%d %s: %s; ".formatted(number, event.source, event.text)));
            events.stream().filter(event -> event.tag > 0).forEach(client.unacknowledged::add);
        });
        trace.lines.add(line.append(depths).toString().replace(prefix, ""));
    }

    /** Returns all messages to their queues, reads them and deletes the topology. */
    private void drain() throws Exception {
        for (Client client : clients.values()) {
            while (!client.consumers.isEmpty()) {
                client.run(new WireStep(Action.CANCEL, 0, ""));
            }
        }
        for (Client client : clients.values()) {
            client.run(new WireStep(Action.OPEN, 0, ""));
        }
        Client reader = client(0);
        for (String queue : queues) {
            for (String name : List.of(queue, queue + DEAD)) {
                while (reader.channel.basicGet(prefix + name, true) instanceof GetResponse got) {
                    reader.onMessage(name, queue, got.getEnvelope(), got.getProps(), got.getBody(), true);
                }
                reader.channel.queueDelete(prefix + name);
            }
        }
        for (String exchange : exchanges) {
            reader.channel.exchangeDelete(prefix + exchange);
        }
        endLine();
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

    /** Returns the options that are arguments or headers. */
    private static Map<String, Object> table(WireStep step) {
        Map<String, Object> table = new HashMap<>(step.options());
        table.keySet().removeIf(name -> !name.startsWith("x-") && !name.equals("color"));
        return table;
    }

    private final class Client {

        final Connection connection;
        final Queue<Event> events = new ConcurrentLinkedQueue<>();
        final List<Event> unacknowledged = new ArrayList<>();
        final List<Event> settledInTransaction = new ArrayList<>();
        final List<String> uncommitted = new ArrayList<>();
        /** The queue of each consumer tag. */
        final ConcurrentSkipListMap<String, String> consumers = new ConcurrentSkipListMap<>();
        WireStep mode = new WireStep(Action.OPEN, 0, "");
        Channel channel;

        Client(Connection connection) throws IOException {
            this.connection = connection;
            open();
        }

        void open() throws IOException {
            consumers.clear();
            unacknowledged.clear();
            settledInTransaction.clear();
            excuse(Amqp091Programs.QUEUES, uncommitted);
            uncommitted.clear();
            channel = connection.createChannel(channel == null ? 1 : channel.getChannelNumber() + 1);
            channel.addReturnListener(returned -> note("return",
                    returned.getReplyCode() + " " + new String(returned.getBody(), UTF_8)));
            if (mode.has("transacted")) {
                channel.txSelect();
            } else {
                channel.confirmSelect();
            }
            if (mode.has("channel-prefetch")) {
                channel.basicQos(mode.number("channel-prefetch"), true);
            }
        }

        void note(String source, Object text) {
            events.add(new Event(source, text.toString(), 0, stepIndex));
        }

        void excuse(List<String> names, List<String> ids) {
            names.forEach(queue -> ids.forEach(id -> trace.excused.add(id + " in " + queue)));
        }

        void onMessage(String source, String queue, Envelope envelope, AMQP.BasicProperties properties, byte[] body,
                boolean noAck) {
            String id = new String(body, UTF_8);
            delivered.add(id + " in " + queue);
            String text = id + (envelope.isRedeliver() ? " redelivered " : " ") + envelope.getExchange() + "/"
                    + envelope.getRoutingKey() + " " + comparable(properties.getHeaders())
                    + (properties.getExpiration() == null ? "" : " expiration " + properties.getExpiration());
            events.add(new Event(source, text, noAck ? 0 : envelope.getDeliveryTag(), stepIndex));
        }

        void run(WireStep step) throws Exception {
            try {
                if (perform(step)) {
                    awaitQuiescence();
                }
            } catch (IOException | ShutdownSignalException e) {
                if (channel.isOpen() || !(channel.getCloseReason().getReason() instanceof AMQP.Channel.Close close)) {
                    throw e;
                }
                note("error", close.getReplyCode());
                open();
                awaitQuiescence();
            }
        }

        void awaitQuiescence() throws IOException {
            String previous;
            String state = "";
            do {
                previous = state;
                for (String queue : queues) {
                    AMQP.Queue.DeclareOk found = channel.queueDeclarePassive(prefix + queue);
                    depths.put(queue, found.getMessageCount() + " for " + found.getConsumerCount());
                    for (Client other : clients.values()) {
                        if (other != this && other.consumers.containsValue(queue)) {
                            other.channel.queueDeclarePassive(prefix + queue);
                        }
                    }
                }
                state = depths + " " + delivered.size();
            } while (!state.equals(previous));
        }

        /** Returns false if the step cannot have changed a queue. */
        boolean perform(WireStep step) throws Exception {
            Action action = (Action) step.action();
            String queue = prefix + step.target();
            if (!step.target().isEmpty() && queues.add(step.target())) {
                channel.queueDeclare(queue + DEAD, true, false, false, null);
                declare(queue, action == Action.REPLACE ? table(step) : Map.of());
                if (action == Action.REPLACE) {
                    return true;
                }
            }
            switch (action) {
                case OPEN -> {
                    channel.close();
                    mode = step;
                    open();
                }
                case REPLACE -> {
                    onDeleted(step,
                            channel.queueDelete(queue, step.has("if-unused"), step.has("if-empty")).getMessageCount());
                    declare(queue, table(step));
                }
                case DECLARE -> declare(queue, table(step));
                case PURGE -> onDeleted(step, channel.queuePurge(queue).getMessageCount());
                case BIND, UNBIND -> {
                    bind(step);
                    return false;
                }
                case PUBLISH -> publish(step);
                case CONSUME -> consume(step);
                case CANCEL -> {
                    if (consumers.isEmpty()) {
                        return false;
                    }
                    channel.basicCancel(consumers.pollFirstEntry().getKey());
                }
                case GET -> {
                    if (channel.basicGet(queue, step.has("no-ack")) instanceof GetResponse got) {
                        onMessage("get, leaving " + got.getMessageCount(), step.target(), got.getEnvelope(),
                                got.getProps(), got.getBody(), step.has("no-ack"));
                    }
                }
                case ACK, NACK, REJECT -> {
                    return settle(step);
                }
                case RECOVER -> {
                    unacknowledged.clear();
                    channel.basicRecover(true);
                }
                case COMMIT, ROLLBACK -> {
                    return endTransaction(action == Action.COMMIT);
                }
            }
            return true;
        }

        void onDeleted(WireStep step, int messages) {
            note("deleted", messages);
            if (messages > 0) {
                excuse(List.of(step.target()), published);
            }
        }

        void declare(String queue, Map<String, Object> arguments) throws IOException {
            Map<String, Object> all = new HashMap<>(arguments);
            all.put("x-dead-letter-exchange", "");
            all.put("x-dead-letter-routing-key", queue + DEAD);
            channel.queueDeclare(queue, true, false, false, all);
        }

        /** Declares the exchange on its first use. */
        String exchange(String type) throws IOException {
            if (!type.isEmpty() && exchanges.add(type)) {
                channel.exchangeDeclare(prefix + type, type, true, false,
                        type.equals("direct") ? Map.of("alternate-exchange", exchange("fanout")) : null);
            }
            return type.isEmpty() ? "" : prefix + type;
        }

        void bind(WireStep step) throws IOException {
            String source = exchange(step.text("exchange"));
            boolean add = step.action() == Action.BIND;
            if (step.has("to-exchange") && add) {
                channel.exchangeBind(exchange(step.text("to-exchange")), source, step.text("key"), table(step));
            } else if (step.has("to-exchange")) {
                channel.exchangeUnbind(exchange(step.text("to-exchange")), source, step.text("key"), table(step));
            } else if (add) {
                channel.queueBind(prefix + step.target(), source, step.text("key"), table(step));
            } else {
                channel.queueUnbind(prefix + step.target(), source, step.text("key"), table(step));
            }
        }

        void publish(WireStep step) throws Exception {
            Map<String, Object> headers = table(step);
            for (String name : List.of("CC", "BCC")) {
                if (step.has(name)) {
                    headers.put(name, List.of(step.text(name)));
                }
            }
            AMQP.BasicProperties properties = new AMQP.BasicProperties.Builder().headers(headers)
                    .deliveryMode(step.has("persistent") ? 2 : 1).priority((Integer) step.options().get("priority"))
                    .expiration(step.has("expiration") ? step.text("expiration") : null).build();
            for (int i = 0; i <= step.number("more"); i++) {
                String id = "m%02d".formatted(published.size());
                published.add(id);
                channel.basicPublish(exchange(step.text("exchange")),
                        step.has("exchange") ? step.text("key") : prefix + step.target(), step.has("mandatory"),
                        properties, id.getBytes(UTF_8));
                if (mode.has("transacted")) {
                    uncommitted.add(id);
                } else if (!channel.waitForConfirms(timeout.toMillis())) {
                    note("nack", id);
                    excuse(Amqp091Programs.QUEUES, List.of(id));
                }
            }
        }

        void consume(WireStep step) throws IOException {
            if (!mode.has("channel-prefetch")) {
                channel.basicQos(step.number("prefetch"));
            } else if (!consumers.isEmpty()) {
                return; // several consumers would race for the channel's credit
            }
            String tag = "consumer" + stepIndex;
            consumers.put(tag, step.target());
            channel.basicConsume(prefix + step.target(), step.has("no-ack"), tag, false, step.has("exclusive"),
                    table(step), (_, message) -> onMessage(tag, step.target(), message.getEnvelope(),
                            message.getProperties(), message.getBody(), step.has("no-ack")),
                    _ -> {
                        note(tag, "cancelled");
                        consumers.remove(tag);
                    });
        }

        boolean settle(WireStep step) throws IOException {
            if (unacknowledged.isEmpty()) {
                return false;
            }
            Event chosen = unacknowledged.get(step.number("index") % unacknowledged.size());
            boolean multiple = step.has("multiple") && step.action() != Action.REJECT;
            // The deliveries of one step get their tags in any order, so a range includes all or none of them.
            List<Event> settled = multiple
                    ? unacknowledged.stream().filter(each -> step.has("tag") || each.step <= chosen.step).toList()
                    : List.of(chosen);
            long tag =
                    step.has("tag") ? step.number("tag") : settled.stream().mapToLong(Event::tag).max().orElseThrow();
            unacknowledged.removeAll(settled);
            settledInTransaction.addAll(settled);
            switch ((Action) step.action()) {
                case ACK -> channel.basicAck(tag, multiple);
                case NACK -> channel.basicNack(tag, multiple, step.has("requeue"));
                default -> channel.basicReject(tag, step.has("requeue"));
            }
            return true;
        }

        boolean endTransaction(boolean commit) throws IOException {
            if (!mode.has("transacted")) {
                return false;
            } else if (commit) {
                channel.txCommit();
            } else {
                channel.txRollback();
                unacknowledged.addAll(settledInTransaction);
            }
            settledInTransaction.clear();
            uncommitted.clear();
            return true;
        }
    }
}
