package io.sluicemq.hostile.fuzz;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.util.Objects.requireNonNull;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;

/** The inputs that the repository keeps for each target: a compressed file of {@linkplain FuzzTarget#line lines}. */
final class FuzzCorpus {

    private static final String RESOURCE = "corpus.txt.gz";

    /** Relative to the checkout. */
    static final Path SOURCE = Path.of("test/system/src/main/resources/io/sluicemq/hostile/fuzz", RESOURCE);

    private record Candidate(byte[] input, Set<Integer> newEdges) {}

    private FuzzCorpus() {}

    /** Returns the inputs by the name of their target. */
    static Map<String, List<byte[]>> read() throws IOException {
        Map<String, List<byte[]>> inputs = new TreeMap<>();
        try (InputStream in = new GZIPInputStream(requireNonNull(FuzzCorpus.class.getResourceAsStream(RESOURCE)))) {
            new String(in.readAllBytes(), US_ASCII).lines().map(line -> line.split(" ", 2)).forEach(fields -> inputs
                    .computeIfAbsent(fields[0], _ -> new ArrayList<>()).add(Base64.getDecoder().decode(fields[1])));
        }
        return inputs;
    }

    /** Omits the inputs of targets that no longer exist. */
    static void write(Map<String, List<byte[]>> inputs, Path file) throws IOException {
        List<String> lines = FuzzTargets.all().stream()
                .flatMap(target -> inputs.getOrDefault(target.name(), List.of()).stream().map(target::line))
                .sorted().toList();
        try (OutputStream out = new GZIPOutputStream(Files.newOutputStream(file))) {
            for (String line : lines) {
                out.write((line + "\n").getBytes(US_ASCII));
            }
        }
    }

    /**
     * Returns few inputs that, together with the seeds, cover the same edges as all of them.
     *
     * @param coverage runs an input, and returns the edges of the control flow that it has taken
     */
    static List<byte[]> minimize(List<byte[]> seeds, List<byte[]> inputs, Function<byte[], Set<Integer>> coverage) {
        Set<Integer> ofSeeds = new HashSet<>();
        seeds.forEach(seed -> ofSeeds.addAll(coverage.apply(seed)));
        List<Candidate> candidates = new ArrayList<>();
        for (byte[] input : inputs) {
            candidates.add(new Candidate(input, new HashSet<>(
                    coverage.apply(input).stream().filter(edge -> !ofSeeds.contains(edge)).toList())));
        }
        List<byte[]> kept = new ArrayList<>();
        while (true) {
            candidates.removeIf(each -> each.newEdges.isEmpty());
            if (candidates.isEmpty()) {
                return kept;
            }
            Candidate best = Collections.min(candidates,
                    Comparator.<Candidate>comparingInt(each -> -each.newEdges.size())
                            .thenComparingInt(each -> each.input.length)
                            .thenComparing(Candidate::input, Arrays::compare));
            kept.add(best.input);
            Set<Integer> covered = Set.copyOf(best.newEdges);
            candidates.forEach(each -> each.newEdges.removeAll(covered));
        }
    }
}
