package io.sluicemq.benchmark;

/** A broker that can run with its default settings and a given amount of memory. */
sealed interface IsolationTarget extends BenchmarkTarget permits SluiceMqTarget, RabbitMqTarget, ArtemisTarget {

    int MEMORY_MEBIBYTES = 1024;

    /** RabbitMQ's default watermark is 60% of the memory, so the brokers in Java get the same fraction as their heap. */
    String LIMITED_HEAP = "-Xmx" + MEMORY_MEBIBYTES * 6 / 10 + "m";

    /** Valid after {@link #prepare}. */
    String version();

    /** Starts the broker with no data and {@link #MEMORY_MEBIBYTES}. Closing the sandbox stops it. */
    Instance startWithLimitedMemory(ProcessSandbox sandbox) throws BenchmarkTargetException, InterruptedException;
}
