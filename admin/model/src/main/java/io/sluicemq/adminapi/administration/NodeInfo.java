package io.sluicemq.adminapi.administration;

import io.sluicemq.adminapi.Omitted;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** This broker as a node of RabbitMQ, whose tools require the fields that describe Erlang. */
public record NodeInfo(
        String productName, String productVersion, String rabbitmqVersion, String erlangVersion,
        String erlangFullVersion, String name, String type, boolean running, boolean beingDrained, long uptime,
        String osPid, int processors, String ratesMode, int runQueue, int procTotal, int procUsed, long memUsed,
        long memLimit, boolean memAlarm, boolean diskFreeAlarm, long diskFreeLimit, long fdTotal,
        @Omitted @Nullable Long diskFree, @Omitted @Nullable Long fdUsed, long socketsUsed, long socketsTotal,
        List<String> partitions, List<String> enabledPlugins, List<String> applications) {}
