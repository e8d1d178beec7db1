package io.sluicemq.exhaustion;

import static io.sluicemq.exhaustion.ExhaustedBroker.BYSTANDER;
import static io.sluicemq.exhaustion.ExhaustedBroker.GREEDY;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.base.resource.Resource;
import io.sluicemq.cli.admin.DeleteCommand;
import io.sluicemq.cli.admin.WhyBlockedCommand;
import io.sluicemq.harness.BrokerProcess;
import io.sluicemq.testkit.RawMqttClient;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** Abandoned MQTT sessions and retained topics are charged to their user, also after a restart. */
class AbandonedSessionsTest {

    private static final String SMALL = "limits: {topology-memory: 1MiB}";
    private static final int QUOTA_EXCEEDED = 0x97;
    private static final int RETAINED_QOS_1 = 3;

    private ExhaustedBroker broker;

    @AfterEach
    void stop() {
        broker.close();
    }

    @Test
    @Tag("full")
    @Exhausts(resource = Resource.TOPOLOGY_MEMORY, by = Exhausts.By.MANY_SMALL_HOLDERS)
    void shouldRefuseOnlyTheUserWhoAbandonsSessions() throws Exception {
        broker = ExhaustedBroker.start(BrokerProcess.probed(96).temporaryData(), SMALL);
        abandonAndDelete(100);
    }

    @Test
    @Tag("extended")
    void shouldRefuseOnlyThatUserWithDefaultLimits() throws Exception {
        broker = ExhaustedBroker.start(BrokerProcess.probed(512).temporaryData(), "");
        abandonAndDelete(11_000);
    }

    private void abandonAndDelete(int minSessions) throws Exception {
        int sessions = 0;
        while (abandon(GREEDY, "device" + sessions)) {
            assertThat(++sessions).isLessThan(2 * minSessions);
        }
        assertThat(sessions).isGreaterThan(minSessions);
        broker.assertIsolated(Resource.TOPOLOGY_MEMORY, "user 'greedy'");

        broker.process().restart();
        assertThat(abandon(BYSTANDER, "kept")).isTrue();
        assertThat(abandon(GREEDY, "device" + (sessions + 1))).isFalse();
        broker.assertIsolated(Resource.TOPOLOGY_MEMORY, "user 'greedy'");
        assertThat(run(new WhyBlockedCommand(), "greedy"))
                .containsPattern(
                        "Topology memory: .*\\R  .*user 'greedy' in virtual host '/' holds .* is at its limit");

        try (RawMqttClient connected = dial()) {
            assertThat(connect(connected, GREEDY, "device0")).isTrue();
            assertThat(run(new DeleteCommand(), "sessions --idle 1h --yes")).startsWith("0 sessions deleted");
            String counted = run(new DeleteCommand(), "sessions --idle 0s --owner greedy --dry-run");
            assertThat(run(new DeleteCommand(), "sessions --idle 0s --owner greedy --yes"))
                    .isEqualTo(counted.replace("would be ", ""));
        }
        broker.assertRecovered(Resource.TOPOLOGY_MEMORY);
        try (RawMqttClient kept = dial(); RawMqttClient resumed = dial(); RawMqttClient deleted = dial()) {
            assertThat(connect(kept, BYSTANDER, "kept")).isTrue();
            assertThat(connect(resumed, GREEDY, "device0")).isTrue();
            assertThat(connect(deleted, GREEDY, "device1")).isFalse();
        }
    }

    @Test
    @Tag("full")
    @Exhausts(resource = Resource.TOPOLOGY_MEMORY, by = Exhausts.By.ONE_LARGE_HOLDER)
    void shouldRefuseOnlyTheRetainedTopicsOfTheLargestUser() throws Exception {
        broker = ExhaustedBroker.start(BrokerProcess.probed(96).temporaryData(), SMALL);
        assertThat(retain(GREEDY, 0, 1_500, "value")).isEqualTo(QUOTA_EXCEEDED);
        assertThat(retain(BYSTANDER, 2_000, 2_050, "value")).isNotEqualTo(QUOTA_EXCEEDED);

        broker.process().restart();
        broker.assertIsolated(Resource.TOPOLOGY_MEMORY, "user 'greedy'");
        assertThat(retain(GREEDY, 1_500, 1_501, "value")).isEqualTo(QUOTA_EXCEEDED);
        assertThat(retain(BYSTANDER, 2_050, 2_060, "value")).isNotEqualTo(QUOTA_EXCEEDED);

        assertThat(retain(GREEDY, 0, 500, "")).isNotEqualTo(QUOTA_EXCEEDED);
        broker.assertRecovered(Resource.TOPOLOGY_MEMORY);
    }

    /** Publishes to a range of topics, ten at a time, and returns the highest reason code. */
    private int retain(String user, int from, int to, String text) throws IOException {
        try (RawMqttClient client = dial()) {
            client.connect(user, true, "", null, user, user);
            int reason = 0;
            for (int first = from; first < to; first += 10) {
                int count = Math.min(10, to - first);
                for (int i = 0; i < count; i++) {
                    client.publish("t".repeat(240) + (first + i), RETAINED_QOS_1, i + 1, "",
                            text.getBytes(StandardCharsets.UTF_8));
                }
                for (int i = 0; i < count; i++) {
                    reason = Math.max(reason, client.expect(RawMqttClient.PUBACK).reason());
                }
            }
            return reason;
        }
    }

    private RawMqttClient dial() throws IOException {
        return new RawMqttClient(broker.port(), 5, TestDeadline.DURATION);
    }

    private static boolean connect(RawMqttClient client, String user, String clientId) throws IOException {
        return client.connect(clientId, false, RawMqttClient.KEEP_SESSION, null, user, user);
    }

    /** Leaves a session with one subscription behind, and returns false if the broker refuses that. */
    private boolean abandon(String user, String clientId) throws IOException {
        try (RawMqttClient client = dial()) {
            client.writeConnect(clientId, false, RawMqttClient.KEEP_SESSION, null, user, user);
            int reason = client.expect(RawMqttClient.CONNACK).reason();
            if (reason == 0) {
                reason = client.subscribe("commands/" + clientId, 1, "");
                client.disconnect();
            }
            assertThat(reason).isIn(1, QUOTA_EXCEEDED);
            return reason == 1;
        }
    }

    private String run(Object command, String arguments) {
        StringWriter text = new StringWriter();
        PrintWriter out = new PrintWriter(text, true);
        int code = new CommandLine(command).setOut(out).setErr(out)
                .execute((arguments + " --url " + broker.process().httpUri()).split(" ", -1));
        assertThat(code).as("%s", text).isZero();
        return text.toString();
    }
}
