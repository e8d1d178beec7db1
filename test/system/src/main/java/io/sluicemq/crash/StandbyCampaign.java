package io.sluicemq.crash;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.campaign.PairedRatio;
import io.sluicemq.harness.BrokerJvm;
import io.sluicemq.harness.EmbeddedBroker;
import io.sluicemq.harness.EmbeddedCluster;
import io.sluicemq.harness.RealClients;
import io.sluicemq.management.AdminSocketClient;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.server.StandbyProcess;
import io.sluicemq.server.StandbyProcess.Consent;
import io.sluicemq.testkit.ChildJvm;
import io.sluicemq.testkit.FileTrees;
import io.sluicemq.testkit.TcpProxy;
import java.io.PrintWriter;
import java.io.Writer;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;

/** Switches between two sites under load. The promoted site is the next round's source, and the old one its standby. */
@Command(name = "standby", mixinStandardHelpOptions = true, description = "Switches sites under load.")
public final class StandbyCampaign implements Callable<Integer> {

    @Option(names = "--rounds", defaultValue = "100", description = "Losses of the source.")
    private int rounds;

    @Option(names = "--switches", defaultValue = "40", description = "Planned switches; two go there and back.")
    private int switches;

    @Option(names = "--pairs", defaultValue = "5", description = "Measurements of the rate with and without a standby.")
    private int pairs;

    @Option(names = "--seed", description = "Random seed.")
    private long seed = System.nanoTime();

    private Path dir;
    private int port;
    private TcpProxy path;

    public static void main(String[] arguments) {
        System.exit(new CommandLine(new StandbyCampaign()).execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        dir = Files.createTempDirectory("sluicemq-standby-");
        System.out.println("Running in " + dir + " with --seed " + seed);
        try (var free = new ServerSocket(0)) {
            port = free.getLocalPort();
        }
        Random random = new Random(seed);
        try (TcpProxy proxy = TcpProxy.to(port)) {
            path = proxy;
            Files.writeString(dir.resolve("site.yaml"), "http: {enabled: false}\nstorage: {segment-size: 4MiB}\n"
                    + "standby: {port: %d, sources: ['127.0.0.1:%d']}".formatted(port, proxy.port()));
            for (int i = 0; i < rounds + switches; i++) {
                round(dir.resolve("site" + i % 2), dir.resolve("site" + (i + 1) % 2), i >= rounds, random);
            }
            if (pairs > 0) {
                measure();
            }
        }
        FileTrees.delete(dir);
        return 0;
    }

    private EmbeddedBroker serve(Path data) {
        return EmbeddedBroker.start(data, builder -> builder.config(dir.resolve("site.yaml")).port(0));
    }

    /** Returns when the source has heard of a new copy. */
    private ChildJvm standby(Path data, Path source) throws Exception {
        long started = System.currentTimeMillis();
        ChildJvm jvm = ChildJvm.start(new ProcessBuilder(BrokerJvm.command(
                "standby", "--config", dir.resolve("site.yaml").toString(), "--data", data.toString())),
                dir.resolve("standby.log"));
        while (recoveryPoint(source) <= started) {
            if (!jvm.isAlive() || System.currentTimeMillis() - started > 60_000) {
                jvm.close();
                throw new IllegalStateException("the standby has no copy: " + jvm.logTail());
            }
            Thread.sleep(50);
        }
        return jvm;
    }

    private static long recoveryPoint(Path source) throws Exception {
        long now = System.currentTimeMillis();
        JsonNode view = AdminSocketClient.request(source, "GET", "/api/overview", null).json().path("standby");
        return view.path("missing").asBoolean() ? 0 : now - view.path("recovery_point_age_ms").asLong();
    }

    private void round(Path source, Path target, boolean planned, Random random) throws Exception {
        List<Long> confirmed = new CopyOnWriteArrayList<>();
        PrintWriter quiet = new PrintWriter(Writer.nullWriter());
        long point = Long.MAX_VALUE;
        try (EmbeddedBroker broker = serve(source)) {
            Connection connection = RealClients.rabbitMq(broker).newConnection();
            Channel channel = connection.createChannel();
            for (String queue : List.of("left", "right", "filler")) {
                channel.queueDeclare(queue, true, false, false, null);
            }
            connection.createChannel().basicConsume("filler", true, (_, _) -> {}, _ -> {});
            channel.txSelect();
            Thread load = Thread.ofPlatform().daemon().start(() -> produce(channel, confirmed));
            try (ChildJvm standby = standby(target, source)) {
                path.partition(random.nextBoolean(), random.nextInt(4) == 0);
                Thread.sleep(random.nextInt(300));
                path.partition(false, false);
                if (random.nextInt(3) == 0) {
                    path.reset();
                }
                Thread.sleep(random.nextInt(700));
                require(load.isAlive(), "the load has failed");
                if (planned) {
                    require(AdminSocketClient.request(source, "POST", "/api/fence", ApiJson.object()).isSuccess(),
                            "the fence was refused");
                    for (int i = 0; i < 20 && !AdminSocketClient.request(target, "GET", "/api/standby", null).json()
                            .path("final").asBoolean(); i++) {
                        Thread.sleep(50);
                    }
                } else {
                    point = recoveryPoint(source);
                }
                standby.kill(); // to the copy, this is the instant at which the source is lost
            }
            connection.abort(1_000);
            load.join();
        }
        // A stopped standby cannot confirm the fence. The checks below show whether a planned switch has lost anything.
        require(StandbyProcess.promote(target, Consent.ACCEPT_LOSS, false, quiet,
                new PrintWriter(System.out)) == 0, "the promotion was refused");
        try (EmbeddedBroker broker = serve(target);
                Connection connection = RealClients.rabbitMq(broker).newConnection()) {
            List<String> left = EmbeddedCluster.drain(connection.createChannel(), "left");
            require(left.equals(IntStream.range(0, left.size()).mapToObj(Integer::toString).toList()),
                    "the copy is not a prefix");
            require(left.equals(EmbeddedCluster.drain(connection.createChannel(), "right")), "a transaction is torn");
            require(left.size() >= confirmed.size() || confirmed.get(left.size()) >= point,
                    "the copy is older than its recovery point");
            System.out.println((planned ? "planned: " : "lost: ") + left.size() + " of " + confirmed.size());
        }
        FileTrees.delete(Files.createDirectories(target.resolve("former-site-1")));
    }

    private static void produce(Channel channel, List<Long> confirmed) {
        try {
            while (true) {
                byte[] body = Integer.toString(confirmed.size()).getBytes(java.nio.charset.StandardCharsets.UTF_8);
                channel.basicPublish("", "left", MessageProperties.PERSISTENT_BASIC, body);
                channel.basicPublish("", "filler", MessageProperties.PERSISTENT_BASIC, new byte[30_000]);
                channel.basicPublish("", "right", MessageProperties.PERSISTENT_BASIC, body);
                channel.txCommit();
                confirmed.add(System.currentTimeMillis());
                Thread.sleep(2);
            }
        } catch (Exception closed) {
            // The round checks that this happens only at its end.
        }
    }

    private void measure() throws Exception {
        Path source = dir.resolve("measured");
        PairedRatio ratio = new PairedRatio(0.9, pairs);
        try (EmbeddedBroker broker = serve(source);
                Connection connection = RealClients.rabbitMq(broker).newConnection()) {
            Channel channel = connection.createChannel();
            channel.queueDeclare("rate", true, false, false, null);
            channel.confirmSelect();
            connection.createChannel().basicConsume("rate", true, (_, _) -> {}, _ -> {});
            publish(channel, Long.MAX_VALUE, 3);
            for (int i = 0; i < pairs; i++) {
                double alone = publish(channel, Long.MAX_VALUE, 3);
                try (var _ = standby(dir.resolve("copy"), source)) {
                    long oldest = 0;
                    for (int second = 0; second < 5; second++) {
                        publish(channel, 5_000, 1);
                        oldest = Math.max(oldest, System.currentTimeMillis() - recoveryPoint(source));
                    }
                    double copied = publish(channel, Long.MAX_VALUE, 3);
                    ratio.add(copied / alone);
                    System.out.printf("recovery point at 5,000/s: %d ms; saturated: %.0f/s alone, %.0f/s copied%n",
                            oldest, alone, copied);
                    require(oldest < 3_000, "the recovery point is too old");
                }
            }
        }
        System.out.println("Rate with a standby: " + ratio);
        require(ratio.passes(), "the standby slows the source");
    }

    /** Returns the confirmed messages per second. */
    private static double publish(Channel channel, long perSecond, int seconds) throws Exception {
        long start = System.nanoTime();
        long sent = 0;
        for (; System.nanoTime() - start < seconds * 1e9; sent += 500) {
            for (int i = 0; i < 500; i++) {
                channel.basicPublish("", "rate", MessageProperties.PERSISTENT_BASIC, new byte[1024]);
            }
            channel.waitForConfirmsOrDie(60_000);
            Thread.sleep(Math.max(0, (sent + 500) * 1000 / perSecond - (System.nanoTime() - start) / 1_000_000));
        }
        return sent * 1e9 / (System.nanoTime() - start);
    }

    private static void require(boolean condition, String fault) {
        if (!condition) {
            throw new IllegalStateException(fault);
        }
    }
}
