package io.sluicemq.hostile.large;

import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** Passes frames from a connection's reader thread to the thread that handles large messages. */
final class ReceivedFrameQueue<F> {

    private final BlockingQueue<F> frames = new LinkedBlockingQueue<>();

    void add(F frame) {
        frames.add(frame);
    }

    F take() throws IOException, InterruptedException {
        F frame = frames.poll(TestDeadline.SECONDS, TimeUnit.SECONDS);
        if (frame == null) {
            throw new IOException("no frame received within " + TestDeadline.SECONDS + " s");
        }
        return frame;
    }
}
