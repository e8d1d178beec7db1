package io.sluicemq.hostile.fuzz;

import java.util.Base64;
import java.util.List;
import java.util.function.Predicate;

/**
 * A decoder under test.
 *
 * @param seeds valid inputs, from which the fuzzer starts
 * @param decoder returns whether the input was accepted; anything that it throws is a finding
 */
record FuzzTarget(String name, List<byte[]> seeds, Predicate<byte[]> decoder) {

    /** Decodes an input. A failure's message contains the line to add to {@code regressions.txt}. */
    boolean run(byte[] input) {
        try {
            return decoder.test(input.clone());
        } catch (RuntimeException | AssertionError | StackOverflowError | OutOfMemoryError e) {
            throw new AssertionError("failing input: " + name + " " + Base64.getEncoder().encodeToString(input), e);
        }
    }

    @Override
    public String toString() {
        return name;
    }
}
