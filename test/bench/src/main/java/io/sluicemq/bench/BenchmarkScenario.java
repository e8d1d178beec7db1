package io.sluicemq.bench;

import io.sluicemq.cli.bench.BenchmarkProtocol;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Collectors;

/** The workloads of a broker comparison. */
enum BenchmarkScenario {
    TRANSIENT_1X1(
            "1 producer, 1 consumer, 1 KiB transient, no confirms, prefetch 500, an ack every 50",
            1024,
            1,
            true,
            "--prefetch 500 --ack-every 50"),
    TOPIC_20(
            "a topic exchange, 20 transient subscribers with automatic acks, 1 producer, 100 bytes; consumed = deliveries",
            100,
            20,
            true,
            "--exchange-type topic --subscribers 20 --size 100 --ack-every 0"),
    CONFIRM_500(
            "1 producer with up to 500 unconfirmed, 1 consumer, 1 KiB transient, an ack every 50",
            1024,
            1,
            false,
            "--confirm 500 --prefetch 500 --ack-every 50"),
    TEN_QUEUES(
            "10 queues, 10 producers with up to 200 unconfirmed, 10 consumers, 1 KiB transient",
            1024,
            10,
            false,
            "--queues 10 --producers 10 --confirm 200 --prefetch 200 --ack-every 50"),
    PACED(
            "10,000 messages per second on a fixed schedule, 1 KiB transient: latency below saturation",
            1024,
            1,
            false,
            "--rate 10000 --prefetch 500 --ack-every 50"),
    PERSISTENT_500(
            "1 producer with up to 500 unconfirmed, 1 consumer, a durable queue, 1 KiB persistent, prefetch 500, an ack"
                    + " every 50",
            1024,
            1,
            false,
            "--persistent --durable --confirm 500 --prefetch 500 --ack-every 50"),
    PERSISTENT_1(
            "1 producer that waits for each confirm, 1 consumer, a durable queue, 1 KiB persistent",
            1024,
            1,
            false,
            "--persistent --durable --confirm 1 --prefetch 500 --ack-every 50"),
    PERSISTENT_10Q(
            "10 durable queues, 10 producers with up to 100 unconfirmed, 10 consumers, 1 KiB persistent, prefetch 200, an"
                    + " ack every 50",
            1024,
            10,
            false,
            "--persistent --durable --queues 10 --producers 10 --confirm 100 --prefetch 200 --ack-every 50"),
    PERSISTENT_PACED(
            "2,000 messages per second on a fixed schedule, 1 KiB persistent, a durable queue, up to 500 unconfirmed:"
                    + " latency is measured from the scheduled send",
            1024,
            1,
            false,
            "--persistent --durable --rate 2000 --confirm 500 --prefetch 500 --ack-every 50"),
    JMS_500(
            "AMQP 1.0 by Qpid JMS: 1 producer with up to 500 sends in flight, 1 consumer, 1 KiB transient, prefetch 500,"
                    + " an ack every 50",
            1024,
            1,
            false,
            "--protocol amqp10 --confirm 500 --prefetch 500 --ack-every 50"),
    JMS_PERSISTENT_500(
            "AMQP 1.0 by Qpid JMS: 1 producer with up to 500 sends in flight, 1 consumer, a durable queue, 1 KiB"
                    + " persistent, prefetch 500, an ack every 50",
            1024,
            1,
            false,
            "--protocol amqp10 --persistent --durable --confirm 500 --prefetch 500 --ack-every 50"),
    AMQP010_500("amqp010", false),
    AMQP010_PERSISTENT_500("amqp010", true),
    CORE_500("core", false),
    CORE_PERSISTENT_500("core", true),
    OPENWIRE_500("openwire", false),
    OPENWIRE_PERSISTENT_500("openwire", true);

    private final String description;
    private final int size;
    private final int subscribers;
    private final boolean plainFlow;
    private final List<String> options;

    BenchmarkScenario(String protocol, boolean persistent) {
        this(
                "JMS over " + protocol + ": 1 producer with up to 500 sends in flight, 1 consumer, 1 KiB "
                        + (persistent ? "persistent" : "transient") + ", prefetch 500, an ack every 50",
                1024,
                1,
                false,
                "--protocol " + protocol + (persistent ? " --persistent --durable" : "")
                        + " --confirm 500 --prefetch 500 --ack-every 50");
    }

    BenchmarkScenario(String description, int size, int subscribers, boolean plainFlow, String options) {
        this.description = description;
        this.size = size;
        this.subscribers = subscribers;
        this.plainFlow = plainFlow;
        this.options = List.of(options.split(" "));
    }

    /** The name on the command line. */
    String label() {
        return this == TEN_QUEUES ? "10q" : name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    static BenchmarkScenario of(String label) {
        return Arrays.stream(values())
                .filter(each -> each.label().equals(label))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException(
                        "unknown scenario '" + label + "': expected one of " + labels()));
    }

    static String labels() {
        return Arrays.stream(values()).map(BenchmarkScenario::label).collect(Collectors.joining(", "));
    }

    String description() {
        return description;
    }

    /** Body size in bytes. */
    int size() {
        return size;
    }

    /** The fan-out for the relay. */
    int subscribers() {
        return subscribers;
    }

    /** Whether traffic is unthrottled and one-way, so that the relay can carry it. */
    boolean isPlainFlow() {
        return plainFlow;
    }

    boolean isPersistent() {
        return options.contains("--persistent");
    }

    BenchmarkProtocol protocol() {
        return options.getFirst().equals("--protocol")
                ? BenchmarkProtocol.valueOf(options.get(1).toUpperCase(Locale.ROOT))
                : BenchmarkProtocol.AMQP091;
    }

    /** Returns the reason to skip a peer that has only these protocols; empty if it can run the scenario. */
    Optional<String> skipUnless(BenchmarkProtocol... supported) {
        return List.of(supported).contains(protocol()) ? Optional.empty() : Optional.of("unsupported protocol");
    }

    /** The client library, unless {@code sluicemq bench} contains it. */
    Optional<MavenLibraries> client() {
        return switch (protocol()) {
            case AMQP091, AMQP10 -> Optional.empty();
            case AMQP010 -> Optional.of(MavenLibraries.QPID_CLIENT);
            case CORE -> Optional.of(MavenLibraries.ARTEMIS_CLIENT);
            case OPENWIRE -> Optional.of(MavenLibraries.ACTIVEMQ);
        };
    }

    /** Arguments for {@code sluicemq bench}. */
    List<String> options() {
        List<String> all = new ArrayList<>(options);
        client().ifPresent(client -> all.add("--client-libs=" + client.directory()));
        return all;
    }
}
