package io.sluicemq.adminapi.resource;

import static io.sluicemq.api.MessageCounter.ACK;
import static io.sluicemq.api.MessageCounter.CONFIRM;
import static io.sluicemq.api.MessageCounter.DELIVER;
import static io.sluicemq.api.MessageCounter.DELIVER_NO_ACK;
import static io.sluicemq.api.MessageCounter.DROP_UNROUTABLE;
import static io.sluicemq.api.MessageCounter.GET;
import static io.sluicemq.api.MessageCounter.GET_EMPTY;
import static io.sluicemq.api.MessageCounter.GET_NO_ACK;
import static io.sluicemq.api.MessageCounter.PUBLISH;
import static io.sluicemq.api.MessageCounter.REDELIVER;
import static io.sluicemq.api.MessageCounter.RETURN_UNROUTABLE;

import io.sluicemq.adminapi.Merge;
import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.RecordJson;
import io.sluicemq.api.MessageCounter;
import io.sluicemq.api.MessageRates;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * RabbitMQ's {@code message_stats}: the totals of each {@link MessageCounter}, with their rates. Queues and topics omit
 * the confirms and the unroutable messages.
 *
 * @param deliverGet the sum of the deliveries and gets, with or without acknowledgement
 */
@Merge(Merge.Rule.SUM)
public record MessageStats(
        long publish, Rate publishDetails,
        long deliver, Rate deliverDetails,
        long deliverNoAck, Rate deliverNoAckDetails,
        long get, Rate getDetails,
        long getNoAck, Rate getNoAckDetails,
        long getEmpty, Rate getEmptyDetails,
        long redeliver, Rate redeliverDetails,
        long ack, Rate ackDetails,
        long deliverGet, Rate deliverGetDetails,
        @Omitted @Nullable Long confirm, @Omitted @Nullable Rate confirmDetails,
        @Omitted @Nullable Long returnUnroutable, @Omitted @Nullable Rate returnUnroutableDetails,
        @Omitted @Nullable Long dropUnroutable, @Omitted @Nullable Rate dropUnroutableDetails) {

    /** A rate per second. */
    @Merge(Merge.Rule.SUM)
    public record Rate(double rate) {

        public static Rate of(double perSecond) {
            return new Rate(RecordJson.rounded(perSecond));
        }
    }

    /** Returns the statistics of one or more queues. */
    public static MessageStats of(MessageRates rates) {
        return create(rates, false);
    }

    /** Returns the statistics of a channel, a virtual host or the broker. */
    public static MessageStats ofClients(MessageRates rates) {
        return create(rates, true);
    }

    private static MessageStats create(MessageRates rates, boolean clients) {
        Function<MessageCounter, Rate> rate = counter -> Rate.of(rates.rate(counter));
        return new MessageStats(
                rates.total(PUBLISH), rate.apply(PUBLISH),
                rates.total(DELIVER), rate.apply(DELIVER),
                rates.total(DELIVER_NO_ACK), rate.apply(DELIVER_NO_ACK),
                rates.total(GET), rate.apply(GET),
                rates.total(GET_NO_ACK), rate.apply(GET_NO_ACK),
                rates.total(GET_EMPTY), rate.apply(GET_EMPTY),
                rates.total(REDELIVER), rate.apply(REDELIVER),
                rates.total(ACK), rate.apply(ACK),
                rates.out(), Rate.of(rates.outRate()),
                clients ? rates.total(CONFIRM) : null, clients ? rate.apply(CONFIRM) : null,
                clients ? rates.total(RETURN_UNROUTABLE) : null, clients ? rate.apply(RETURN_UNROUTABLE) : null,
                clients ? rates.total(DROP_UNROUTABLE) : null, clients ? rate.apply(DROP_UNROUTABLE) : null);
    }
}
