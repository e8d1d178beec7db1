package io.sluicemq.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The TCP relay as a peer: an upper bound for any broker on this machine. */
final class RelayPeer implements Peer {

    private static final Duration START_LIMIT = Duration.ofSeconds(30);

    @Override
    public String name() {
        return "tcp-relay";
    }

    @Override
    public String details() {
        return "no broker; copies the same bytes between sockets (upper bound for this machine)";
    }

    @Override
    public Optional<String> absence(Scenario scenario) {
        return scenario.isPlainFlow() ? Optional.empty() : Optional.of("supports only unthrottled one-way traffic");
    }

    @Override
    public void prepare(Sandbox sandbox) {
        // Nothing to install.
    }

    @Override
    public Running start(Sandbox sandbox, int subscribers) throws PeerFailure, InterruptedException {
        int port = Sandbox.freePort();
        Process process = sandbox.start(
                name(),
                sandbox.folder(),
                Map.of(),
                LoadTool.java(Relay.class, List.of(Integer.toString(port), Integer.toString(subscribers))));
        sandbox.awaitReady(name(), process, START_LIMIT, () -> saysReady(sandbox));
        return new Running(port, List.of(process.pid()));
    }

    private boolean saysReady(Sandbox sandbox) {
        try {
            return Files.readString(sandbox.log(name())).contains(Relay.READY);
        } catch (IOException e) {
            return false;
        }
    }

    @Override
    public Measurement measure(Sandbox sandbox, Running running, Scenario scenario, Timing timing)
            throws PeerFailure, InterruptedException {
        return new RelayLoad(running, scenario, timing).run();
    }
}
