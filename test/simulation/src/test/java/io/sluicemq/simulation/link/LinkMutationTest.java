package io.sluicemq.simulation.link;

import java.lang.reflect.Method;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Removes each rule of the exactly-once protocol from the broker, and verifies that the simulation detects it. */
class LinkMutationTest {

    private static final int MAX_SEEDS = 300;
    private static final int STEPS = 500;

    @Test
    void shouldDetectSendingBeforeTheNumberIsDurable() throws Exception {
        // If older messages are in doubt, the link instead keeps failing on a mark above its last number.
        assertDetects("duplicated|loop", "LinkConsumer", "whenDurable");
    }

    @Test
    void shouldDetectReportingTheMarkBeforeThePreviousReceiverHasFinished() throws Exception {
        assertDetects("duplicated|lost", "StreamMarkRegistry", "handOver", "whenDurable");
    }

    @Test
    void shouldDetectStoringAfterARefusal() throws Exception {
        assertDetects("lost", "StreamReceiver$InboundMessage", "stopAfterRefusal");
    }

    /** Tries many seeds, because the ones that reach a bug change with the broker's scheduling. */
    private static void assertDetects(String violation, String className, String... omittedCalls) throws Exception {
        Method run = new MutatingClassLoader(className, List.of(omittedCalls))
                .loadClass(LinkSimulation.class.getName())
                .getMethod("run", long.class, int.class);
        // Every ninth seed is a pair with a static bridge, which forwards the most per step.
        for (long seed = 0; seed < 9L * MAX_SEEDS; seed += 9) {
            try {
                run.invoke(null, seed, STEPS);
            } catch (ReflectiveOperationException e) {
                Throwable cause = e;
                while (cause.getCause() != null) {
                    cause = cause.getCause();
                }
                if (String.valueOf(cause.getMessage()).matches("(?s)(" + violation + ").*")) {
                    // Only the mutation may be the cause.
                    LinkSimulation.run(seed, STEPS);
                    return;
                }
            }
        }
        throw new AssertionError("none of " + MAX_SEEDS + " seeds reported: " + violation);
    }
}
