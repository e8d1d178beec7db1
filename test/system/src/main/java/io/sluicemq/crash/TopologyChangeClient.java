package io.sluicemq.crash;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.GetResponse;
import com.rabbitmq.client.ShutdownSignalException;
import io.sluicemq.crash.ExpectedTopology.Binding;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.TimeoutException;

/**
 * Declares, binds, unbinds, purges and deletes durable queues and exchanges, one request at a time. A restart must
 * preserve every confirmed change, may preserve the one in doubt, and must drop transient declarations. Used by its own
 * thread during a workload and by the campaign's thread in between.
 */
final class TopologyChangeClient implements CrashLoadClient {

    private static final int NAMES = 5;
    private static final int KEYS = 3;
    private static final int MESSAGES_LIMIT = 20;
    private static final int PRODUCER = 900;
    private static final int PROBES = 901;
    private static final long PAUSE_NANOS = 300_000;
    private static final BasicProperties PERSISTENT = ConfirmingProducer.properties(true);
    private static final BasicProperties TRANSIENT = ConfirmingProducer.properties(false);

    private interface Request {
        void send() throws IOException, InterruptedException, TimeoutException;
    }

    private final CrashReport findings;
    private final SortedSet<String> transientQueues = new TreeSet<>();
    private final SortedSet<String> transientExchanges = new TreeSet<>();
    private ExpectedTopology confirmed = ExpectedTopology.EMPTY;
    /** The topology if the request in flight takes effect; null if there is none. */
    private ExpectedTopology inDoubt;
    private String lastRequest = "nothing";
    private long sequence;

    TopologyChangeClient(CrashReport findings) {
        this.findings = findings;
    }

    @Override
    public void run(Connection connection, Random random) throws IOException, InterruptedException, TimeoutException {
        Channel channel = connection.createChannel();
        channel.confirmSelect();
        while (true) {
            if (random.nextInt(10) == 0) {
                declareTransient(channel, random);
            } else {
                change(channel, random);
            }
            CrashLoadClient.pause(channel, PAUSE_NANOS);
        }
    }

    // ---- changes ---------------------------------------------------------------------------------------------------

    private void change(Channel channel, Random random) throws IOException, InterruptedException, TimeoutException {
        String queue = "queue-" + random.nextInt(NAMES);
        String exchange = "exchange-" + random.nextInt(NAMES);
        Binding binding = new Binding(exchange, "key-" + random.nextInt(KEYS), queue);
        boolean queueThere = confirmed.queues().containsKey(queue);
        boolean exchangeThere = confirmed.exchanges().contains(exchange);
        int choice = random.nextInt(100);
        if (choice < 40 && queueThere) {
            publish(channel, queue);
        } else if (choice < 45 && queueThere) {
            send("delete " + queue, confirmed.withoutQueue(queue), () -> channel.queueDelete(queue));
        } else if (choice < 48 && queueThere) {
            send("purge " + queue, confirmed.withQueue(queue, List.of()), () -> channel.queuePurge(queue));
        } else if (choice < 52 && exchangeThere) {
            send("delete " + exchange, confirmed.withoutExchange(exchange), () -> channel.exchangeDelete(exchange));
        } else if (choice < 62 && confirmed.bindings().contains(binding)) {
            send("unbind " + binding, confirmed.withoutBinding(binding),
                    () -> channel.queueUnbind(queue, exchange, binding.key()));
        } else if (choice < 85 && queueThere && exchangeThere) {
            send("bind " + binding, confirmed.withBinding(binding),
                    () -> channel.queueBind(queue, exchange, binding.key()));
        } else if (choice < 93) {
            List<Long> messages = confirmed.queues().getOrDefault(queue, List.of());
            send("declare " + queue, confirmed.withQueue(queue, messages),
                    () -> channel.queueDeclare(queue, true, false, false, Map.of()));
        } else {
            send("declare " + exchange, confirmed.withExchange(exchange),
                    () -> channel.exchangeDeclare(exchange, "direct", true));
        }
    }

    private void publish(Channel channel, String queue) throws IOException, InterruptedException, TimeoutException {
        List<Long> messages = new ArrayList<>(confirmed.queues().get(queue));
        if (messages.size() < MESSAGES_LIMIT) {
            long id = VerifiableBody.id(PRODUCER, ++sequence);
            messages.add(id);
            send("publish " + VerifiableBody.name(id) + " to " + queue, confirmed.withQueue(queue, messages), () -> {
                channel.basicPublish("", queue, PERSISTENT, VerifiableBody.of(id, VerifiableBody.MIN_BYTES));
                channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
            });
        }
    }

    private void send(String text, ExpectedTopology then, Request request)
            throws IOException, InterruptedException, TimeoutException {
        lastRequest = text;
        inDoubt = then;
        request.send();
        confirmed = then;
        inDoubt = null;
        findings.count("changes of the topology");
    }

    private void declareTransient(Channel channel, Random random) throws IOException {
        int number = random.nextInt(NAMES);
        String name = switch (random.nextInt(4)) {
            case 0 -> channel.queueDeclare("fleeting-" + number, false, false, false, Map.of()).getQueue();
            case 1 -> channel.queueDeclare("exclusive-" + number, true, true, false, Map.of()).getQueue();
            case 2 -> channel.queueDeclare("leaving-" + number, false, false, true, Map.of()).getQueue();
            default -> null;
        };
        if (name == null) {
            channel.exchangeDeclare("fleeting-exchange-" + number, "fanout", false);
            transientExchanges.add("fleeting-exchange-" + number);
        } else {
            transientQueues.add(name);
            channel.basicPublish("", name, PERSISTENT, new byte[10]);
            if (!confirmed.exchanges().isEmpty()) {
                channel.queueBind(name, confirmed.exchanges().first(), "key-0");
            }
        }
        findings.count("transient declarations");
    }

    // ---- restarts --------------------------------------------------------------------------------------------------

    /** Compares the recovered topology with the confirmed one. */
    void audit(Connection connection) throws IOException, InterruptedException, TimeoutException {
        ExpectedTopology found = discover(connection);
        if (!found.equals(confirmed) && !found.equals(inDoubt)) {
            findings.fault("recovered topology differs.\n    found:    " + found + "\n    expected: "
                    + confirmed + (inDoubt == null ? "" : "\n    or, after '" + lastRequest + "': " + inDoubt));
        }
        if (inDoubt != null) {
            findings.count(found.equals(inDoubt)
                    ? "in-doubt changes of the topology that were kept"
                    : "in-doubt changes of the topology that left no trace");
        }
        for (String queue : transientQueues) {
            if (exists(connection, channel -> channel.queueDeclarePassive(queue))) {
                findings.fault("queue " + queue + " is still there after a restart");
            }
        }
        for (String exchange : transientExchanges) {
            if (exists(connection, channel -> channel.exchangeDeclarePassive(exchange))) {
                findings.fault("exchange " + exchange + " is still there after a restart");
            }
        }
        transientQueues.clear();
        transientExchanges.clear();
        confirmed = found;
        inDoubt = null;
    }

    private interface Lookup {
        void at(Channel channel) throws IOException;
    }

    private static boolean exists(Connection connection, Lookup lookup) throws IOException, TimeoutException {
        Channel channel = connection.createChannel();
        try {
            lookup.at(channel);
            channel.close();
            return true;
        } catch (IOException e) {
            if (e.getCause() instanceof ShutdownSignalException signal
                    && String.valueOf(signal.getReason()).contains("NOT_FOUND")) {
                return false;
            }
            throw e;
        }
    }

    /** AMQP cannot list bindings, so a probe message is published for each exchange and key. */
    private ExpectedTopology discover(Connection connection)
            throws IOException, InterruptedException, TimeoutException {
        ExpectedTopology found = ExpectedTopology.EMPTY;
        List<Binding> probes = new ArrayList<>();
        Channel channel = connection.createChannel();
        channel.confirmSelect();
        for (int i = 0; i < NAMES; i++) {
            String exchange = "exchange-" + i;
            if (exists(connection, each -> each.exchangeDeclarePassive(exchange))) {
                found = found.withExchange(exchange);
                for (int k = 0; k < KEYS; k++) {
                    channel.basicPublish(exchange, "key-" + k, TRANSIENT,
                            VerifiableBody.of(VerifiableBody.id(PROBES, probes.size()), VerifiableBody.MIN_BYTES));
                    probes.add(new Binding(exchange, "key-" + k, ""));
                }
            }
        }
        channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
        for (int i = 0; i < NAMES; i++) {
            String queue = "queue-" + i;
            if (exists(connection, each -> each.queueDeclarePassive(queue))) {
                found = readQueue(channel, queue, found, probes);
            }
        }
        // Requeues the messages.
        channel.close();
        return found;
    }

    private static ExpectedTopology readQueue(Channel channel, String queue, ExpectedTopology found,
            List<Binding> probes)
            throws IOException {
        ExpectedTopology now = found;
        List<Long> messages = new ArrayList<>();
        for (GetResponse got = channel.basicGet(queue, false); got != null; got = channel.basicGet(queue, false)) {
            long id = VerifiableBody.read(got.getBody());
            if (id >= 0 && VerifiableBody.producer(id) == PROBES) {
                Binding probe = probes.get((int) VerifiableBody.sequence(id));
                now = now.withBinding(new Binding(probe.exchange(), probe.key(), queue));
                channel.basicAck(got.getEnvelope().getDeliveryTag(), false);
            } else {
                messages.add(id);
            }
        }
        return now.withQueue(queue, messages);
    }
}
