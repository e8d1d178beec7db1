package io.sluicemq.hostile.fuzz;

import java.util.Base64;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * A decoder under test.
 *
 * @param name has no space, and identifies the target's inputs in the {@link FuzzCorpus} and in {@code regressions.txt}
 * @param seedSource creates valid inputs, from which the fuzzer starts
 * @param decoder returns whether the input was accepted; anything that it throws is a finding
 */
record FuzzTarget(String name, Supplier<List<byte[]>> seedSource, Predicate<byte[]> decoder) {

    FuzzTarget(String name, List<byte[]> seeds, Predicate<byte[]> decoder) {
        this(name, () -> seeds, decoder);
    }

    List<byte[]> seeds() {
        return seedSource.get();
    }

    /** Decodes an input. A failure's message contains the line to add to {@code regressions.txt}. */
    boolean run(byte[] input) {
        try {
            return decoder.test(input.clone());
        } catch (RuntimeException | AssertionError | StackOverflowError | OutOfMemoryError e) {
            throw new AssertionError("failing input: " + line(input), e);
        }
    }

    /** Returns the target's name, a space and the input in Base64. */
    String line(byte[] input) {
        return name + " " + Base64.getEncoder().encodeToString(input);
    }

    @Override
    public String toString() {
        return name;
    }
}
