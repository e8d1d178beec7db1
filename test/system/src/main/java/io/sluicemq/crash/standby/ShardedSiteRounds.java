package io.sluicemq.crash.standby;

import static io.sluicemq.crash.standby.StandbyWorkload.require;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.adminapi.ApiJson;
import io.sluicemq.harness.BrokerJvm;
import io.sluicemq.harness.ResourceStack;
import io.sluicemq.standby.StandbyPromotion;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Switches a site of two shards during or just after a move, while its standbys copy 2 MiB per second. The sites have
 * different addresses, and every process is started with {@code sluicemq serve}. No repair command is allowed.
 */
final class ShardedSiteRounds {

    private static final int MESSAGES = 200;
    private static final int BODY_BYTES = 30_000;
    private static final String MOVE = "/api/vhosts/%2F/move";

    private final Random random;
    private List<StandbySite> live;
    private List<StandbySite> spare;

    private ShardedSiteRounds(Random random, List<StandbySite> live, List<StandbySite> spare) {
        this.random = random;
        this.live = live;
        this.spare = spare;
    }

    static void run(Path directory, int rounds, Random random) throws Exception {
        try (ResourceStack resources = new ResourceStack()) {
            List<StandbySite> all = new ArrayList<>();
            while (all.size() < 4) {
                for (int port : StandbySite.freePorts()) {
                    all.add(resources.push(
                            new StandbySite(directory.resolve("shard" + all.size()), port, BrokerJvm.command())));
                }
            }
            new ShardedSiteRounds(random, all.subList(0, 2), all.subList(2, 4)).run(rounds);
        }
    }

    private static void start(List<StandbySite> site, List<StandbySite> other, String role) throws IOException {
        for (int i = 0; i < 2; i++) {
            site.get(i).configure(1, List.of(other.get(i).standbyPort(0)), """
                    io-threads: 2
                    storage: {segment-size: 1MiB}
                    shards:
                      name: s%d
                      secret: the secret of the shards
                      members: [{name: s0, urls: ['amqp://127.0.0.1:%d']}, {name: s1, urls: ['amqp://127.0.0.1:%d']}]
                    """.formatted(i, site.get(0).clientPort(), site.get(1).clientPort()),
                    "rate: 2MiB, initial-role: " + role + ",");
            site.get(i).startFirstNode();
        }
    }

    private void run(int rounds) throws Exception {
        long start = System.nanoTime();
        start(live, spare, "live");
        start(spare, live, "standby");
        awaitMessages(0);
        try (Connection connection = live.getFirst().connect()) {
            Channel channel = connection.createChannel();
            channel.confirmSelect();
            for (int i = 0; i < MESSAGES; i++) {
                channel.basicPublish("", "orders", MessageProperties.PERSISTENT_BASIC, new byte[BODY_BYTES]);
            }
            channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
        }
        for (int round = 1; round <= rounds; round++) {
            String outcome = runRound(round % 3 == 0);
            System.out.printf("%4d s, move %d: %s%n", (System.nanoTime() - start) / 1_000_000_000, round, outcome);
        }
        System.out.println("Passed: " + rounds + " switches of two shards");
    }

    private String runRound(boolean planned) throws Exception {
        for (int i = 0; i < 2; i++) {
            spare.get(i).awaitCopyOf(live.get(i));
        }
        String target = holder().equals("s0") ? "s1" : "s0";
        StandbySite entry = live.getFirst();
        entry.await("the move starts", () -> entry.request("POST", MOVE, ApiJson.object().put("to", target)) != null);
        if (random.nextInt(4) > 0) {
            entry.await("the move ends", () -> holder().equals(target));
        }
        Thread.sleep(random.nextInt(2000));
        for (StandbySite shard : live) {
            if (planned) {
                shard.fence(true);
            } else {
                shard.kill();
            }
        }
        spare.forEach(each -> each.promote(
                planned ? StandbyPromotion.Consent.LOSSLESS : StandbyPromotion.Consent.ACCEPT_LOSS));
        List<StandbySite> former = live;
        live = spare;
        spare = former;
        awaitMessages(MESSAGES);
        for (StandbySite shard : spare) {
            shard.startBrokers();
            shard.awaitSuperseded();
            shard.kill();
            shard.deleteData(true);
            shard.startFirstNode();
        }
        return (planned ? "planned switch" : "loss") + ", the move is " + (holder().equals(target) ? "kept" : "undone");
    }

    private String holder() throws IOException {
        return live.getFirst().get(MOVE).path("shard").asString();
    }

    /** Waits until the virtual host is served through each shard. */
    private void awaitMessages(int expected) throws InterruptedException {
        for (StandbySite shard : live) {
            AtomicInteger found = new AtomicInteger();
            shard.awaitServing();
            shard.await("the virtual host is served", () -> {
                try (Connection connection = shard.connect()) {
                    found.set(connection.createChannel().queueDeclare("orders", true, false, false, null)
                            .getMessageCount());
                    return true;
                }
            });
            require(found.get() == expected, "the virtual host has " + found + " of " + expected + " messages");
        }
    }
}
