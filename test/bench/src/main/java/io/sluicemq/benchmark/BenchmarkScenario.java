package io.sluicemq.benchmark;

import io.sluicemq.bench.BenchmarkProtocol;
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
            "--prefetch 500 --ack-every 50"),
    TOPIC_20(
            "a topic exchange, 20 transient subscribers with automatic acks, 1 producer, 100 bytes; consumed = deliveries",
            "--exchange-type topic --subscribers 20 --size 100 --ack-every 0"),
    CONFIRM_500(
            "1 producer with up to 500 unconfirmed, 1 consumer, 1 KiB transient, an ack every 50",
            "--confirm 500 --prefetch 500 --ack-every 50"),
    TEN_QUEUES(
            "10 queues, 10 producers with up to 200 unconfirmed, 10 consumers, 1 KiB transient",
            "--queues 10 --producers 10 --confirm 200 --prefetch 200 --ack-every 50"),
    PACED(
            "10,000 messages per second on a fixed schedule, 1 KiB transient: latency below saturation",
            "--rate 10000 --prefetch 500 --ack-every 50"),
    PACED_5000(
            "5,000 messages per second on a fixed schedule, 1 KiB transient",
            "--rate 5000 --prefetch 500 --ack-every 50"),
    REQUEST_REPLY(
            "1 request in flight, which a responder copies to a reply queue, 1 KiB transient: latency is the round trip",
            "--request-reply --prefetch 500 --ack-every 50"),
    TLS_500(
            "TLS: 1 producer with up to 500 unconfirmed, 1 consumer, 1 KiB transient, an ack every 50",
            "--ca ca.pem --confirm 500 --prefetch 500 --ack-every 50"),
    CONNECTIONS_10000(
            "1,000 messages per second on a fixed schedule, 1 KiB transient, beside 10,000 idle AMQP 1.0 connections",
            "--rate 1000 --prefetch 500 --ack-every 50"),
    PERSISTENT_500(
            "1 producer with up to 500 unconfirmed, 1 consumer, a durable queue, 1 KiB persistent, prefetch 500, an ack"
                    + " every 50",
            "--persistent --durable --confirm 500 --prefetch 500 --ack-every 50"),
    PERSISTENT_5000(
            "1 producer with up to 5,000 unconfirmed, 1 consumer, a durable queue, 1 KiB persistent, prefetch 5,000, an"
                    + " ack every 500",
            "--persistent --durable --confirm 5000 --prefetch 5000 --ack-every 500"),
    PERSISTENT_1(
            "1 producer that waits for each confirm, 1 consumer, a durable queue, 1 KiB persistent",
            "--persistent --durable --confirm 1 --prefetch 500 --ack-every 50"),
    PERSISTENT_10Q(
            "10 durable queues, 10 producers with up to 100 unconfirmed, 10 consumers, 1 KiB persistent, prefetch 200, an"
                    + " ack every 50",
            "--persistent --durable --queues 10 --producers 10 --confirm 100 --prefetch 200 --ack-every 50"),
    PERSISTENT_PACED(
            "2,000 messages per second on a fixed schedule, 1 KiB persistent, a durable queue, up to 500 unconfirmed:"
                    + " latency is measured from the scheduled send",
            "--persistent --durable --rate 2000 --confirm 500 --prefetch 500 --ack-every 50"),
    LARGE_PERSISTENT(
            "1 producer with up to 20 unconfirmed, 1 consumer, a durable queue, 256 KiB persistent, prefetch 20, an ack"
                    + " every 5",
            "--persistent --durable --size 262144 --confirm 20 --prefetch 20 --ack-every 5"),
    JMS_PACED_5000(
            "AMQP 1.0 by Qpid JMS: 5,000 messages per second on a fixed schedule, 1 KiB transient",
            "--protocol amqp10 --rate 5000 --prefetch 500 --ack-every 50"),
    JMS_500(
            "AMQP 1.0 by Qpid JMS: 1 producer with up to 500 sends in flight, 1 consumer, 1 KiB transient, prefetch 500,"
                    + " an ack every 50",
            "--protocol amqp10 --confirm 500 --prefetch 500 --ack-every 50"),
    JMS_PERSISTENT_500(
            "AMQP 1.0 by Qpid JMS: 1 producer with up to 500 sends in flight, 1 consumer, a durable queue, 1 KiB"
                    + " persistent, prefetch 500, an ack every 50",
            "--protocol amqp10 --persistent --durable --confirm 500 --prefetch 500 --ack-every 50"),
    AMQP010_500("amqp010", false),
    AMQP010_PERSISTENT_500("amqp010", true),
    CORE_500("core", false),
    CORE_PERSISTENT_500("core", true),
    CORE_PACED_30000(
            "Over core: 30,000 messages per second on a fixed schedule, up to 500 sends in flight, 1 KiB transient",
            "--protocol core --rate 30000 --confirm 500 --prefetch 500 --ack-every 50"),
    OPENWIRE_500("openwire", false),
    OPENWIRE_PERSISTENT_500("openwire", true),
    STOMP_500("stomp", false),
    STOMP_PERSISTENT_500("stomp", true),
    MQTT_PERSISTENT_500("mqtt", true);

    private final String description;
    private final List<String> options;

    BenchmarkScenario(String protocol, boolean persistent) {
        this(
                "Over " + protocol + ": 1 producer with up to 500 sends in flight, 1 consumer, 1 KiB "
                        + (persistent ? "persistent" : "transient") + ", prefetch 500, an ack every 50",
                "--protocol " + protocol + (persistent ? " --persistent --durable" : "")
                        + " --confirm 500 --prefetch 500 --ack-every 50");
    }

    BenchmarkScenario(String description, String options) {
        this.description = description;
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
        return option("--size", 1024);
    }

    /** The fan-out for the relay. */
    int subscribers() {
        return option("--subscribers", 1);
    }

    /** Whether traffic is unthrottled and one-way, so that the relay can carry it. */
    boolean isPlainFlow() {
        return this == TRANSIENT_1X1 || this == TOPIC_20;
    }

    /** Returns the value of a numeric option of the load generator. */
    int option(String name, int absent) {
        return options.contains(name) ? Integer.parseInt(options.get(options.indexOf(name) + 1)) : absent;
    }

    int idleConnections() {
        return this == CONNECTIONS_10000 ? 10_000 : 0;
    }

    boolean isTls() {
        return options.contains("--ca");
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
            case AMQP091, AMQP10, STOMP, MQTT -> Optional.empty();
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
