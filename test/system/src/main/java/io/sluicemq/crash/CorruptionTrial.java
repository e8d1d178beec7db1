package io.sluicemq.crash;

import io.sluicemq.server.StartupException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeoutException;

/** Handles one fault as an operator would, then compares the delivered messages with the bytes that survived. */
final class CorruptionTrial {

    private final InjectedFault fault;
    private final Path data;
    private final List<DirectoryImage.StoredRecord> destroyed;
    private StorageToolResult verified;
    /** Null unless the directory was repaired. */
    private StorageToolResult repaired;

    CorruptionTrial(InjectedFault fault, Path data) {
        this.fault = fault;
        this.data = data;
        this.destroyed = fault.destroyedRecords();
    }

    /**
     * Returns the outcome.
     *
     * @param repairFirst whether to repair if verification fails, instead of only if the broker refuses to start
     * @throws IllegalStateException if the broker or a tool misbehaves
     */
    String run(boolean repairFirst) throws IOException, InterruptedException, TimeoutException {
        fault.result().writeTo(data);
        verified = StorageToolResult.verify(data);
        // A queue waits at an index block whose mirror is lost too, and its log line asks for a repair.
        if ((repairFirst || fault.destroysIndexBlockAndMirror()) && verified.exitCode() == 1) {
            repair();
        }
        Map<String, List<Long>> delivered = new TreeMap<>();
        Set<Long> found = new HashSet<>();
        try (InProcessBroker broker = start()) {
            for (String queue : fault.template().queued().keySet()) {
                broker.declare(queue);
                delivered.put(queue, broker.drain(queue));
            }
            for (String queue : repaired == null ? List.<String>of() : repaired.lostAndFoundQueues()) {
                found.addAll(broker.drain(queue));
            }
        }
        boolean quarantined = Files.exists(data.resolve("quarantine"));
        require(repaired == null || !quarantined, "corruption remains after the repair");
        if (countLost(delivered, found) == 0) {
            return repaired == null ? "all messages delivered" : "all messages delivered after a repair";
        }
        if (repaired == null && !quarantined) {
            require(fault.destroysTail() && fault.kind() != InjectedFault.Kind.TRUNCATE
                    && fault.kind() != InjectedFault.Kind.DELETE, "messages were lost silently");
            return "loss indistinguishable from a torn tail";
        }
        require(verified.exitCode() == 1, "verify missed the loss");
        require(repaired == null || repaired.output().contains("LOST ") || repaired.output().contains("may have held"),
                "the repair did not report the loss");
        return repaired == null ? "loss reported by the broker" : "loss reported by a repair";
    }

    private InProcessBroker start() throws IOException, TimeoutException {
        try {
            return new InProcessBroker(data);
        } catch (StartupException e) {
            String refusal = e.getMessage();
            require(repaired == null, "no start after the repair: " + refusal);
            if (refusal.contains("sluicemq journal repair")) {
                require(verified.exitCode() != 0, "verify missed: " + refusal);
                require(fault.result().with("sluicemq.lock", null).hasSameContent(DirectoryImage.read(data)),
                        "the refused start changed a file");
                repair();
            } else {
                // Text files hold no messages; the operator corrects them by hand.
                require(!fault.file().startsWith("log/")
                        && (refusal.contains(fault.file()) || refusal.contains("has format")), refusal);
                Files.write(data.resolve(fault.file()), fault.template().image().files().get(fault.file()));
            }
            return new InProcessBroker(data);
        }
    }

    private void repair() throws IOException {
        repaired = StorageToolResult.repair(data, false);
        require(repaired.exitCode() == 0, "the repair failed");
        byte[] content = fault.result().files().get(fault.file());
        if (content != null && fault.file().startsWith("log/")) {
            Path original = data.resolve(fault.file().replace("log/", "repair-1/"));
            Path kept = Files.exists(original) ? original : data.resolve(fault.file());
            require(Arrays.equals(content, Files.readAllBytes(kept)), "the original file was not kept");
        }
    }

    private int countLost(Map<String, List<Long>> delivered, Set<Long> found) {
        require(!found.contains(-1L), "wrong body in lost+found");
        boolean commitLost = destroyed.stream().anyMatch(each -> each.type() == DirectoryImage.COMMIT);
        boolean topologyLost = destroyed.stream().anyMatch(each -> each.type() == DirectoryImage.TOPOLOGY);
        int lost = 0;
        for (Map.Entry<String, List<Long>> queue : fault.template().queued().entrySet()) {
            List<Long> ids = delivered.get(queue.getKey());
            require(!ids.contains(-1L), "wrong body in " + queue.getKey());
            require(ids.equals(List.copyOf(new TreeSet<>(ids))), "duplicate or reordered messages: " + ids);
            require(commitLost || queue.getValue().containsAll(ids), "acknowledged messages reappeared");
            for (long id : queue.getValue()) {
                if (!ids.contains(id) && !(found.contains(id) && (commitLost || topologyLost))) {
                    require(isDestroyed(id), "intact message " + id + " is missing from " + queue.getKey());
                    lost++;
                }
            }
        }
        return lost;
    }

    /** Recovery also rolls back a transaction whose commit was in a truncated tail. */
    private boolean isDestroyed(long id) {
        List<DirectoryImage.StoredRecord> rest =
                fault.template().records().stream()
                        .dropWhile(each -> each.messageId() != id || each.chunk()).toList();
        boolean rolledBack = repaired == null
                && fault.destroysTail()
                && rest.getFirst().type() == DirectoryImage.BODY
                && rest.stream().filter(each -> each.type() == DirectoryImage.COMMIT).limit(1)
                        .anyMatch(destroyed::contains);
        return rolledBack || destroyed.stream().anyMatch(each -> each.messageId() == id);
    }

    private void require(boolean condition, String problem) {
        if (!condition) {
            throw new IllegalStateException(problem + (repaired == null ? "" : "\n" + repaired.output()));
        }
    }
}
