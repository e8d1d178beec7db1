package io.sluicemq.adminapi.administration;

/** The heap in bytes, in those of RabbitMQ's categories that do not describe Erlang. */
public record NodeMemory(MemoryCategories memory) {

    public record MemoryCategories(long otherSystem, long allocatedUnused, String strategy, MemoryTotals total) {}

    public record MemoryTotals(long erlang, long allocated) {}
}
