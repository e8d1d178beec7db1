package io.sluicemq.interop.lab;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** Records a channel's confirms per tag for the test thread. A duplicate or premature confirm is an error. */
public final class ConfirmRecorder {

    private final Channel channel;
    private final BlockingQueue<Long> acked = new LinkedBlockingQueue<>();
    private final BlockingQueue<Long> nacked = new LinkedBlockingQueue<>();
    private final List<Long> open = new ArrayList<>();
    private final List<String> faults = new ArrayList<>();
    private long known;

    private ConfirmRecorder(Channel channel) {
        this.channel = channel;
    }

    /** Puts a channel into confirm mode. */
    public static ConfirmRecorder on(Channel channel) throws IOException {
        channel.confirmSelect();
        ConfirmRecorder confirms = new ConfirmRecorder(channel);
        channel.addConfirmListener((tag, multiple) -> confirms.settle(tag, multiple, confirms.acked),
                (tag, multiple) -> confirms.settle(tag, multiple, confirms.nacked));
        return confirms;
    }

    private synchronized void settle(long tag, boolean multiple, BlockingQueue<Long> outcome) {
        long published = channel.getNextPublishSeqNo() - 1;
        while (known < published) {
            open.add(++known);
        }
        List<Long> settled = open.stream().filter(each -> multiple ? each <= tag : each == tag).toList();
        if (settled.isEmpty() || tag > published) {
            faults.add(
                    "confirm of tag " + tag + (multiple ? " and before" : "") + " with " + published + " published and "
                            + open + " open");
        }
        open.removeAll(settled);
        outcome.addAll(settled);
    }

    /** Waits for the next acked tags. */
    public List<Long> acked(int count) throws InterruptedException {
        return take(acked, count);
    }

    /** Waits for the next nacked tags. */
    public List<Long> nacked(int count) throws InterruptedException {
        return take(nacked, count);
    }

    /** Returns the number of acked tags not yet retrieved. */
    public int ackedCount() {
        return acked.size();
    }

    /** Returns the number of nacked tags not yet retrieved. */
    public int nackedCount() {
        return nacked.size();
    }

    private List<Long> take(BlockingQueue<Long> from, int count) throws InterruptedException {
        List<Long> tags = new ArrayList<>();
        while (tags.size() < count) {
            Long tag = from.poll(TestDeadline.SECONDS, TimeUnit.SECONDS);
            assertThat(tag).as("confirm within 30 s after %s, acked %s, nacked %s", tags, acked, nacked).isNotNull();
            tags.add(tag);
        }
        synchronized (this) {
            assertThat(faults).isEmpty();
        }
        return tags;
    }
}
