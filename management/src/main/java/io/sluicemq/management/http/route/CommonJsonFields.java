package io.sluicemq.management.http.route;

import io.sluicemq.api.admin.MessageRates;
import java.util.Locale;
import tools.jackson.databind.node.ObjectNode;

/** Builds JSON fields that several API responses share. */
public final class CommonJsonFields {

    private CommonJsonFields() {}

    /** RabbitMQ's {@code message_stats}. */
    public static ObjectNode stats(MessageRates rates) {
        ObjectNode stats = ApiJson.object();
        stat(stats, "publish", rates.in(), rates.inRate());
        stat(stats, "deliver_get", rates.out(), rates.outRate());
        stat(stats, "ack", rates.acknowledged(), rates.acknowledgedRate());
        return stats;
    }

    private static void stat(ObjectNode stats, String name, long sum, double rate) {
        stats.put(name, sum);
        stats.putObject(name + "_details").put("rate", rounded(rate));
    }

    /** Rounds to one decimal place. */
    public static double rounded(double rate) {
        return Math.round(rate * 10) / 10.0;
    }

    public static String lowerCase(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT);
    }
}
