/** Benchmarks: comparison with other brokers, deep backlogs, sustained load and journal throughput. */
package io.sluicemq.benchmark;
