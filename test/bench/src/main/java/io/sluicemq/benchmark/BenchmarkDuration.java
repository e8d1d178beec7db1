package io.sluicemq.benchmark;

/** The durations of a run's warm-up, which allows JIT compilation, and of its measurement. */
record BenchmarkDuration(int warmupSeconds, int seconds) {}
