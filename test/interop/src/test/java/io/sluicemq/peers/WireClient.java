package io.sluicemq.peers;

import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/** A kind of program that is compared with a broker in another process. */
enum WireClient {

    RABBITMQ(CondaPackage.RABBITMQ),
    MQTT3(CondaPackage.MOSQUITTO),
    MQTT5(CondaPackage.MOSQUITTO),
    /** One session connects to a further Mosquitto, which has a bridge to the compared broker. */
    MQTT_BRIDGE(CondaPackage.MOSQUITTO);

    private static final AtomicLong RUNS = new AtomicLong();

    final CondaPackage broker;

    WireClient(CondaPackage broker) {
        this.broker = broker;
    }

    List<WireStep> generate(long seed) {
        Random random = Random.from(new SplittableRandom(seed));
        return this == RABBITMQ ? Amqp091Programs.generate(random) : MqttPrograms.generate(random, this == MQTT5);
    }

    /** Runs the other broker for the duration of the action. */
    void compare(int port, Duration timeout, Consumer<WireComparison> action) throws Exception {
        if (this == RABBITMQ) {
            RabbitMqPeer peer = new RabbitMqPeer("classic", "amqp-0-9-1");
            try {
                peer.start(broker.defaultPrefix().resolve("bin"));
                action.accept(new WireComparison(steps -> run(steps, port, port, timeout),
                        steps -> run(steps, peer.port(), peer.port(), timeout), WireDifference.FROM_RABBITMQ));
            } finally {
                peer.stop();
            }
            return;
        }
        boolean bridged = this == MQTT_BRIDGE;
        try (MosquittoPeer peer = new MosquittoPeer(0);
                MosquittoPeer ourEdge = bridged ? new MosquittoPeer(port) : null;
                MosquittoPeer theirEdge = bridged ? new MosquittoPeer(peer.port) : null) {
            action.accept(new WireComparison(steps -> run(steps, port, bridged ? ourEdge.port : port, timeout),
                    steps -> run(steps, peer.port, bridged ? theirEdge.port : peer.port, timeout),
                    WireDifference.FROM_MOSQUITTO));
        }
    }

    WireTrace run(List<WireStep> program, int port, int edgePort, Duration timeout) {
        String name = "run" + RUNS.incrementAndGet();
        return this == RABBITMQ
                ? new Amqp091ProgramRun(port, name, timeout).execute(program)
                : new MqttProgramRun(port, edgePort, name, timeout).execute(program);
    }
}
