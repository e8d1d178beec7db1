package io.sluicemq.simulation.feature;

import io.sluicemq.api.placement.VirtualHostStore;
import io.sluicemq.simulation.SimulatedBroker;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** Collects the pieces of the passes of an export. */
final class SimulatedExport {
    private final SimulatedBroker source;
    private final VirtualHostStore.Export export;
    private final List<byte[]> pieces = new ArrayList<>();
    private @Nullable CompletableFuture<byte[]> request;
    private boolean inPass;

    SimulatedExport(SimulatedBroker source) {
        this.source = source;
        this.export = source.engine.virtualHostStore(Runnable::run).export("/", true);
    }

    /** Continues without driving the broker, so that the workloads run during a pass. */
    void poll(RandomGenerator random) {
        if (request != null && request.isDone()) {
            readPiece();
        } else if (request == null && (inPass || random.nextInt(20) == 0)) {
            request = export.next();
            inPass = true;
        }
    }

    void readPiece() {
        byte[] piece = FeatureSimulation.await(source, request == null ? export.next() : request);
        request = null;
        inPass = piece.length > 0;
        if (inPass) {
            pieces.add(piece);
        }
    }

    void endPass() {
        while (inPass) {
            readPiece();
        }
    }

    void close() {
        export.close();
    }

    List<byte[]> all() {
        return pieces;
    }
}
