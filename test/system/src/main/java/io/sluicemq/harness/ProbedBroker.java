package io.sluicemq.harness;

import io.netty.buffer.PooledByteBufAllocator;
import io.sluicemq.server.HeapTrimmer;
import io.sluicemq.server.InternalBroker;
import io.sluicemq.server.InternalBrokerBuilder;
import io.sluicemq.testkit.ConversionFault;
import io.sluicemq.testkit.PagingFault;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import javax.management.JMException;
import javax.management.ObjectName;

/**
 * The main class of a child JVM that embeds a broker and responds to one request per input line until the end of its
 * input. Only the distribution's JARs are on its class path.
 */
final class ProbedBroker {

    /** Distinguishes responses from the JVM's own output. */
    static final String RESPONSE_PREFIX = "= ";

    /** {@link BrokerProcess} describes the responses. */
    enum Request {
        COUNTERS,
        FAILED_TASKS,
        MESSAGE_BYTES,
        LIVE_HEAP_BYTES,
        DIRECT_BYTES,
        REFUSE_PAGING,
        STALL_CONVERSIONS,
        INIT_CLUSTER,
        LEADER
    }

    private ProbedBroker() {}

    /** Takes pairs of an option and its value. */
    public static void main(String[] arguments) throws JMException {
        InternalBrokerBuilder builder = InternalBroker.builder();
        for (int i = 0; i < arguments.length; i += 2) {
            String value = arguments[i + 1];
            switch (arguments[i]) {
                case "--config" -> builder.config(Path.of(value));
                case "--data" -> builder.data(Path.of(value));
                case "--port" -> builder.port(Integer.parseInt(value));
                case "--http-port" -> builder.httpPort(Integer.parseInt(value));
                default -> throw new IllegalArgumentException("unknown option " + arguments[i]);
            }
        }
        try (InternalBroker broker = builder.start()) {
            HeapTrimmer.install();
            IO.println("SluiceMQ ready in " + ManagementFactory.getRuntimeMXBean().getUptime()
                    + " ms: amqp://127.0.0.1:" + broker.amqpPort() + ", " + broker.httpUri().orElse("no HTTP"));
            for (String request = IO.readln(); request != null; request = IO.readln()) {
                IO.println(RESPONSE_PREFIX + respond(broker, Request.valueOf(request)));
            }
        }
    }

    private static Object respond(InternalBroker broker, Request request) throws JMException {
        return switch (request) {
            case COUNTERS -> broker.counters() + " " + broker.listenerCounters();
            case FAILED_TASKS -> broker.failedTasks();
            case MESSAGE_BYTES -> broker.counters().messageBytes();
            case LIVE_HEAP_BYTES -> liveHeapBytes();
            case DIRECT_BYTES -> PooledByteBufAllocator.DEFAULT.metric().usedDirectMemory();
            case REFUSE_PAGING -> {
                PagingFault.inject(broker);
                yield "";
            }
            case STALL_CONVERSIONS -> {
                ConversionFault.inject(broker, "greedy");
                yield "";
            }
            case INIT_CLUSTER -> {
                broker.cluster().orElseThrow().init();
                yield "";
            }
            case LEADER -> broker.cluster().orElseThrow().status().leader();
        };
    }

    /**
     * With the launcher's options, {@link System#gc} only starts a concurrent cycle. A class histogram forces a full
     * collection, and its last number is the size of the live objects at that moment.
     */
    private static String liveHeapBytes() throws JMException {
        String histogram = ManagementFactory.getPlatformMBeanServer()
                .invoke(new ObjectName("com.sun.management:type=DiagnosticCommand"), "gcClassHistogram",
                        new Object[] {new String[0]}, new String[] {String[].class.getName()})
                .toString()
                .strip();
        return histogram.substring(histogram.lastIndexOf(' ') + 1);
    }
}
