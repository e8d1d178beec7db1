package io.sluicemq.bench;

/** The durations of a run's warm-up, which allows JIT compilation, and of its measurement. */
record Timing(int warmupSeconds, int seconds) {}
