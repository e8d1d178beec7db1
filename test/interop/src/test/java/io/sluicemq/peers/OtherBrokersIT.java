package io.sluicemq.peers;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/** Runs the {@link PeerScenarios} against the Java brokers, embedded in this JVM. */
@Tag("full")
class OtherBrokersIT {

    @TempDir
    Path directory;

    private final List<PeerBroker> started = new ArrayList<>();

    @AfterEach
    void stopPeer() throws Exception {
        for (PeerBroker peer : started) {
            peer.stop();
        }
    }

    @TestFactory
    Stream<DynamicTest> shouldLinkToArtemis() throws Exception {
        return scenarios(new ArtemisPeer(directory));
    }

    @TestFactory
    Stream<DynamicTest> shouldLinkToActiveMq() throws Exception {
        return scenarios(new ActiveMqPeer(directory));
    }

    @TestFactory
    Stream<DynamicTest> shouldLinkToBrokerJ() throws Exception {
        return scenarios(new BrokerJPeer(directory));
    }

    private Stream<DynamicTest> scenarios(PeerBroker peer) {
        started.add(peer);
        return new PeerScenarios(peer).all().entrySet().stream()
                .map(scenario -> DynamicTest.dynamicTest(scenario.getKey(), scenario.getValue()::run));
    }
}
