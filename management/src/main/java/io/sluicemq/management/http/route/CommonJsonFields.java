package io.sluicemq.management.http.route;

import io.sluicemq.api.admin.LimitsView;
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

    public static ObjectNode limits(LimitsView limits) {
        ObjectNode json = ApiJson.object().put("policy", limits.policy());
        limit(json, "max_size_bytes", limits.maxBytes());
        limit(json, "max_messages", limits.maxMessages());
        limit(json, "page_limit_bytes", limits.pageLimitBytes());
        return json;
    }

    /** Writes a negative (unset) value as null. */
    public static void limit(ObjectNode json, String name, long value) {
        if (value < 0) {
            json.putNull(name);
        } else {
            json.put(name, value);
        }
    }

    public static String lowerCase(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT);
    }
}
