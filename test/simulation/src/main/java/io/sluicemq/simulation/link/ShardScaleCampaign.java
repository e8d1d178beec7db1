package io.sluicemq.simulation.link;

import java.lang.management.ManagementFactory;
import java.lang.management.MemoryMXBean;
import java.util.List;
import java.util.Locale;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Prints the costs that {@link ShardScaleSimulation} measures for growing numbers of shards. */
@Command(
        name = "simulate-shards",
        mixinStandardHelpOptions = true,
        description = "Measures the memory and the control traffic of each shard as the number of shards grows.",
        footer = {"", "Exit code: 0 on success, 1 on faults, 2 on usage errors."})
public final class ShardScaleCampaign implements Runnable {

    @Option(names = "--shards", split = ",", description = "Numbers of shards (default: ${DEFAULT-VALUE}).")
    private List<Integer> shards = List.of(1, 2, 8, 32);

    @Option(names = "--queues", description = "Number of queues (default: ${DEFAULT-VALUE}).")
    private int queues = 10_000;

    public static void main(String[] arguments) {
        System.exit(new CommandLine(new ShardScaleCampaign()).execute(arguments));
    }

    @Override
    public void run() {
        System.out.println("| Shards | Phase | Heap growth, KiB | Control frames | Sent, KiB |");
        System.out.println("| ---: | --- | ---: | ---: | ---: |");
        for (int count : shards) {
            for (ShardScaleSimulation.Cost cost : ShardScaleSimulation.run(count, queues, this::liveHeap)) {
                System.out.printf(Locale.ROOT, "| %d | %s | %,d | %,d | %,.1f |%n", count, cost.phase(),
                        cost.heapBytes() >> 10, cost.controlFrames(), cost.sentBytes() / 1024.0);
            }
        }
    }

    private long liveHeap() {
        MemoryMXBean memory = ManagementFactory.getMemoryMXBean();
        memory.gc();
        return memory.getHeapMemoryUsage().getUsed();
    }
}
