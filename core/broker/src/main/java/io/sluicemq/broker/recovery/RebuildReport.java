package io.sluicemq.broker.recovery;

import io.sluicemq.api.admin.BrokerEvent;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.base.CountFormat;
import io.sluicemq.base.LogEvent;
import io.sluicemq.broker.observe.event.EventSource;
import io.sluicemq.broker.observe.metrics.LoopCounters;
import io.sluicemq.broker.queue.Queue;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The outcome of rebuilding the lost index blocks of one level of a queue from the records of their messages.
 *
 * @param position that of one of the blocks
 * @param lost the messages whose records are corrupt too
 * @param surplus how many of the restored messages may have been acknowledged
 */
public record RebuildReport(long queueId, long position, int blocks, long restored, long lost, long surplus) {

    private static final Logger LOG = LoggerFactory.getLogger(RebuildReport.class);

    /** Tells the operator. Call on the queue's loop. */
    public void publish(Queue queue, LoopCounters counters, EventSource events) {
        String text = CountFormat.format(blocks, "corrupt index block") + " with "
                + CountFormat.format(restored, "intact message") + " and " + CountFormat.format(lost, "corrupt message")
                + (surplus == 0 ? "" : "; " + surplus + " may have been acknowledged, so all count as redelivered");
        counters.add(Counter.INDEX_BLOCKS_RESTORED, blocks);
        LogEvent.INDEX_REBUILT.log(LOG, "Rebuilt the index of {} from the journal: {}", queue, text);
        events.emit(BrokerEvent.Kind.INDEX_RESTORED, queue.account().virtualHost(), queue.name(), "rebuilt " + text);
    }
}
