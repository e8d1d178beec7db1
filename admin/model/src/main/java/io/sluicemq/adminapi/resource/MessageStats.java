package io.sluicemq.adminapi.resource;

import io.sluicemq.adminapi.Merge;
import io.sluicemq.adminapi.RecordJson;
import io.sluicemq.api.admin.MessageRates;

/** RabbitMQ's {@code message_stats}: the totals, each with its rate. */
@Merge(Merge.Rule.SUM)
public record MessageStats(
        long publish, Rate publishDetails, long deliverGet, Rate deliverGetDetails, long ack, Rate ackDetails) {

    /** A rate per second. */
    @Merge(Merge.Rule.SUM)
    public record Rate(double rate) {}

    public static MessageStats of(MessageRates rates) {
        return new MessageStats(rates.in(), rate(rates.inRate()), rates.out(), rate(rates.outRate()),
                rates.acknowledged(), rate(rates.acknowledgedRate()));
    }

    private static Rate rate(double perSecond) {
        return new Rate(RecordJson.rounded(perSecond));
    }
}
