package io.sluicemq.hostile.fuzz;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.Base64;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvFileSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Runs the fuzz targets without Jazzer: their seeds, a few fixed mutations, and the inputs of past findings. */
@Tag("full")
class FuzzTargetsTest {

    private static final int MUTATIONS = 5;

    static List<FuzzTarget> targets() {
        return FuzzTargets.all();
    }

    @ParameterizedTest
    @MethodSource("targets")
    void shouldAcceptSeedsAndSurviveMutations(FuzzTarget target) {
        Random random = new Random(1);
        List<byte[]> seeds = target.seeds();
        for (byte[] seed : seeds) {
            assertThat(target.run(seed)).as("%s accepts seed %d", target, seeds.indexOf(seed)).isTrue();
            for (int i = 0; i < MUTATIONS; i++) {
                byte[] mutated = seed.clone();
                mutated[random.nextInt(mutated.length)] = (byte) random.nextInt();
                target.run(mutated);
            }
        }
    }

    @Test
    void shouldKeepInputsOnlyForExistingTargets() throws IOException {
        assertThat(FuzzCorpus.read().keySet())
                .as("the targets in the corpus, from which test/run jazzer --save removes the others")
                .isNotEmpty()
                .isSubsetOf(targets().stream().map(FuzzTarget::name).toList());
    }

    @ParameterizedTest(name = "[{index}] {0}", allowZeroInvocations = true)
    @CsvFileSource(resources = "regressions.txt", delimiter = ' ', maxCharsPerColumn = 8192)
    void shouldSurvivePastFindings(String name, String base64) {
        FuzzTarget target = targets().stream().filter(each -> each.name().equals(name)).findAny().orElseThrow();
        target.run(Base64.getDecoder().decode(base64));
    }
}
