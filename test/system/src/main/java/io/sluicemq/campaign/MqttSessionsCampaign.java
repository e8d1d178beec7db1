package io.sluicemq.campaign;

import static io.sluicemq.clients.RawMqttClient.CONNACK;
import static io.sluicemq.clients.RawMqttClient.PUBACK;
import static io.sluicemq.clients.RawMqttClient.PUBLISH;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.clients.RawMqttClient;
import io.sluicemq.clients.RawMqttClient.Packet;
import io.sluicemq.process.BrokerProcess;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Connects many persistent MQTT sessions to a small heap, before and after a kill. */
@Command(name = "mqtt-sessions", mixinStandardHelpOptions = true,
        description = "Delivers a message to each of many MQTT sessions, before and after a kill of the broker.")
public final class MqttSessionsCampaign implements Callable<Integer> {
    private static final int BATCH = 100;
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    @Option(names = "--sessions", defaultValue = "10000", description = "Sessions (default: ${DEFAULT-VALUE}).")
    private int sessions;

    @Option(names = "--heap-mib", defaultValue = "512", description = "Broker heap (default: ${DEFAULT-VALUE}).")
    private int heapMebibytes;

    public static void main(String[] arguments) {
        System.exit(new CommandLine(new MqttSessionsCampaign()).execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        try (BrokerProcess broker = BrokerProcess.probed(heapMebibytes).temporaryData().start()) {
            run(broker, false);
            broker.restart();
            run(broker, true);
        }
        System.out.println("PASSED");
        return 0;
    }

    private void run(BrokerProcess broker, boolean resumed) throws IOException {
        List<RawMqttClient> clients = new ArrayList<>();
        long start = System.nanoTime();
        while (clients.size() < sessions) {
            int first = clients.size();
            for (int i = first; i < Math.min(sessions, first + BATCH); i++) {
                clients.add(new RawMqttClient(broker.port(), 4, TIMEOUT));
                clients.get(i).writeConnect("device-" + i, false, "", null, "guest", "guest");
                if (!resumed) {
                    clients.get(i).writeSubscribe("devices/" + i + "/#", 1, "");
                }
            }
            for (RawMqttClient client : clients.subList(first, clients.size())) {
                Packet response = client.expect(CONNACK);
                if (response.reason() != 0 || (response.id() == 1) != resumed
                        || (!resumed && client.read().reason() != 1)) {
                    throw new AssertionError("a session after " + first + " was refused or lost: " + broker.log());
                }
            }
        }
        long connectMillis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start);
        try (RawMqttClient publisher = new RawMqttClient(broker.port(), 4, TIMEOUT)) {
            publisher.connect("", true, "", null, "guest", "guest");
            for (int i = 0; i < sessions; i++) {
                publisher.publish("devices/" + i + "/command", 2, 1 + i % 0xFFFF, "",
                        (resumed + "" + i).getBytes(UTF_8));
            }
            for (int i = 0; i < sessions; i++) {
                Packet packet;
                do {
                    packet = clients.get(i).expect(PUBLISH);
                    clients.get(i).ack(PUBACK, packet.id());
                } while (!packet.text().equals(resumed + "" + i)); // the kill may have lost an acknowledgement
            }
        }
        System.out.printf("%d sessions %s in %d ms and received a message each; live heap %d MiB%n",
                sessions, resumed ? "resumed" : "subscribed", connectMillis, broker.liveHeapBytes() >> 20);
        if (broker.failedTasks() > 0) {
            throw new AssertionError("an event loop task failed: " + broker.log());
        }
        broker.kill();
        for (RawMqttClient client : clients) {
            client.close();
        }
    }
}
