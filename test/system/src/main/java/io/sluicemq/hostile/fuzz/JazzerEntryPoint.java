package io.sluicemq.hostile.fuzz;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import io.sluicemq.base.CryptoFunctions;
import io.sluicemq.protocol.amqp091.codec.RawFrames;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import org.slf4j.LoggerFactory;

/**
 * The methods that Jazzer calls. An input begins with the name of its target and a space, so that one JVM and one
 * directory serve all targets. An input without the name of a selected target is skipped, which costs little.
 */
public final class JazzerEntryPoint {

    static final String TARGETS_PROPERTY = "fuzz.targets";
    static final String INPUTS_PROPERTY = "fuzz.inputs";
    static final String SAVE_PROPERTY = "fuzz.save";

    /** Jazzer puts this class on the boot class path when it starts. */
    private static final String COVERAGE_MAP = "com.code_intelligence.jazzer.runtime.CoverageMap";

    private static final Map<String, FuzzTarget> TARGETS = new TreeMap<>();

    private JazzerEntryPoint() {}

    public static void fuzzerInitialize() throws IOException {
        ((Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME)).setLevel(Level.ERROR);
        List<FuzzTarget> all = FuzzTargets.all();
        for (String part : System.getProperty(TARGETS_PROPERTY).split(",", -1)) {
            List<FuzzTarget> matching = all.stream().filter(target -> target.name().contains(part)).toList();
            if (matching.isEmpty()) {
                throw new IllegalArgumentException("'" + part + "' matches none of " + all);
            }
            matching.forEach(target -> TARGETS.put(target.name(), target));
        }
        Path directory = Path.of(System.getProperty(INPUTS_PROPERTY));
        if (System.getProperty(SAVE_PROPERTY) instanceof String file) {
            save(directory, Path.of(file));
        } else {
            seed(directory);
        }
    }

    public static void fuzzerTestOneInput(byte[] named) {
        dispatch(named, FuzzTarget::run);
    }

    private static void dispatch(byte[] named, BiConsumer<FuzzTarget, byte[]> action) {
        int space = 0;
        while (space < named.length && named[space] != ' ') {
            space++;
        }
        if (space < named.length && TARGETS.get(new String(named, 0, space, ISO_8859_1)) instanceof FuzzTarget target) {
            action.accept(target, Arrays.copyOfRange(named, space + 1, named.length));
        }
    }

    private static void seed(Path directory) throws IOException {
        Map<String, List<byte[]>> kept = FuzzCorpus.read();
        for (FuzzTarget target : TARGETS.values()) {
            List<byte[]> inputs = new ArrayList<>(target.seeds());
            inputs.addAll(kept.getOrDefault(target.name(), List.of()));
            for (byte[] input : inputs) {
                byte[] named = RawFrames.join((target.name() + " ").getBytes(ISO_8859_1), input);
                Files.write(directory.resolve(HexFormat.of().formatHex(CryptoFunctions.sha256(named))), named);
            }
        }
    }

    private static void save(Path directory, Path file) throws IOException {
        Map<String, List<byte[]>> inputs = FuzzCorpus.read();
        TARGETS.keySet().forEach(name -> inputs.putIfAbsent(name, new ArrayList<>()));
        try (DirectoryStream<Path> found = Files.newDirectoryStream(directory)) {
            for (Path each : found) {
                dispatch(Files.readAllBytes(each), (target, input) -> inputs.get(target.name()).add(input));
            }
        }
        for (FuzzTarget target : TARGETS.values()) {
            List<byte[]> all = inputs.get(target.name());
            List<byte[]> kept = FuzzCorpus.minimize(target.seeds(), all, input -> {
                takeCoverage();
                target.run(input);
                return takeCoverage();
            });
            System.out.println(target + ": kept " + kept.size() + " of " + all.size() + " inputs");
            inputs.put(target.name(), kept);
        }
        FuzzCorpus.write(inputs, file);
        System.out.println("Saved " + file + ": " + Files.size(file) + " bytes");
    }

    /** Returns the edges that have been taken since the last call. Jazzer has a counter of one byte for each. */
    @SuppressWarnings({"unchecked", "restricted"})
    private static Set<Integer> takeCoverage() {
        try {
            Class<?> map = Class.forName(COVERAGE_MAP);
            var edges = (Set<Integer>) map.getMethod("getCoveredIds").invoke(null);
            MemorySegment.ofAddress(map.getField("countersAddress").getLong(null))
                    .reinterpret(edges.isEmpty() ? 0 : Collections.max(edges) + 1L).fill((byte) 0);
            return edges;
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("this version of Jazzer has a different " + COVERAGE_MAP, e);
        }
    }
}
