package io.sluicemq.hostile.fuzz;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import io.sluicemq.protocol.amqp091.codec.RawFrames;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.slf4j.LoggerFactory;

/** The methods that Jazzer calls. An input's first byte selects the target, so that one JVM serves all of them. */
public final class JazzerEntryPoint {

    static final String TARGETS_PROPERTY = "fuzz.targets";
    static final String CORPUS_PROPERTY = "fuzz.corpus";

    private static final List<FuzzTarget> TARGETS = FuzzTargets.all().stream()
            .filter(target -> target.name().contains(System.getProperty(TARGETS_PROPERTY, "")))
            .toList();

    private JazzerEntryPoint() {}

    public static void fuzzerInitialize() throws IOException {
        if (TARGETS.isEmpty()) {
            throw new IllegalArgumentException("--targets matches none of " + FuzzTargets.all());
        }
        ((Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME)).setLevel(Level.ERROR);
        int number = 0;
        for (int index = 0; index < TARGETS.size(); index++) {
            for (byte[] seed : TARGETS.get(index).seeds()) {
                Path file = Path.of(System.getProperty(CORPUS_PROPERTY), "seed-" + number++);
                Files.write(file, RawFrames.join(new byte[] {(byte) index}, seed));
            }
        }
    }

    public static void fuzzerTestOneInput(byte[] input) {
        if (input.length > 0) {
            TARGETS.get(Math.floorMod(input[0], TARGETS.size())).run(Arrays.copyOfRange(input, 1, input.length));
        }
    }
}
