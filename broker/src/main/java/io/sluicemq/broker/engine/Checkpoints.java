package io.sluicemq.broker.engine;

import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogLimit;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.journal.TopologyRecord;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.QueueSnapshot;
import io.sluicemq.store.Checkpoint;
import io.sluicemq.store.Log;
import io.sluicemq.store.LogState;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Schedules checkpoints and collects their contents from each loop in turn, a bounded amount per iteration. Owned by
 * the first loop.
 *
 * <p>A checkpoint at position P must include the effects of all records below P, which may still be in flight between
 * loops. Every loop therefore first sends a barrier to every loop; once a loop has all barriers, its queues contain all
 * messages below P. They may also contain positions from P onwards: new messages, which recovery deduplicates, and
 * copies made by compaction. Later removals are journaled after P, and recovery ignores the removal of an absent
 * message.
 *
 * <p>Journal growth triggers a checkpoint, and so do empty segments, which can be deleted only when two checkpoints
 * follow them. Otherwise a full disk would stay full after consumers drained it: acknowledgements barely grow the
 * journal, and producers are blocked.
 */
@LoopOwned
final class Checkpoints {

    private static final Logger LOG = LoggerFactory.getLogger(Checkpoints.class);

    private static final int PIECE_BYTES = 64 << 10;
    private static final int MOST_PENDING_BYTES = 8 << 20;
    private static final long BREATH_NANOS = TimeUnit.MILLISECONDS.toNanos(2);
    private static final long RETRY_BYTES = 16L << 20;
    /** Minimum interval between checkpoints that reclaim space on a full disk. */
    private static final long FULL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    /** Several per segment, because deleting a segment needs two checkpoints after its end. */
    private static final int SEGMENT_PARTS = 8;

    private static final int LEAST_INTERVAL_BYTES = 1 << 20;
    /** The journal is idle if it grows by less than {@code IDLE_BYTES} in this time. */
    private static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(2);

    private static final int PAUSE_BYTES = 1 << 20;
    /** The next checkpoint is due when the journal has grown by this multiple of the last one's size. */
    private static final int LOG_FOR_CHECKPOINT = 4;
    /** Unless the disk is full, reclaiming space waits this long for a regular checkpoint. */
    private static final long SPACE_WAIT_NANOS = TimeUnit.SECONDS.toNanos(5);
    private static final long FAILED_WAIT_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final LogLimit failures = new LogLimit(FAILED_WAIT_NANOS);
    private final LoopContext[] contexts;
    private final Collection<VirtualHost> hosts;
    private final Log log;
    private final Moving moving;
    private final Loop home;
    private final long leastInterval;
    private long interval;
    private long last;
    private long spaceNotBeforeNanos;
    private boolean lookPlanned;
    private boolean pausePlanned;
    private Checkpoint current;
    private long written;
    private int marked;
    private List<Runnable> whenDone = new ArrayList<>();
    private boolean again;
    /** Delays the next attempt, which on a full disk would probably fail too. */
    private boolean lastFailed;
    private long lastBytes;

    Checkpoints(LoopContext[] contexts, Collection<VirtualHost> hosts, Log log, Moving moving) {
        this.contexts = contexts;
        this.hosts = hosts;
        this.log = log;
        this.moving = moving;
        this.home = contexts[0].loop;
        this.leastInterval = Math.max(LEAST_INTERVAL_BYTES, log.options().segmentBytes() / SEGMENT_PARTS);
        this.interval = leastInterval;
    }

    void start() {
        home.assertCurrent();
        last = log.recovery().checkpoint();
        spaceNotBeforeNanos = home.nanoTime();
        planNext();
    }

    private void planNext() {
        plan(last + leastInterval);
    }

    /** Triggers {@link #due} when any loop appends at or after the position. */
    private void plan(long at) {
        for (LoopContext context : contexts) {
            // Use a separate task: the callback fires during a publish, before its queues have the message.
            home.send(context.loop, () -> context.journal().watchEnd(at, () -> home.execute(this::due)));
        }
    }

    private void due() {
        if (current != null || log.state().isFinal()) {
            return;
        }
        if (log.end() - last >= interval) {
            begin();
        } else {
            plan(last + interval);
            if (!pausePlanned) {
                pausePlanned = true;
                watchPause(log.end());
            }
        }
    }

    /** A large checkpoint is deferred while the journal grows, but written once the journal is idle. */
    private void watchPause(long seen) {
        home.schedule(PAUSE_NANOS, () -> {
            if (current != null || log.state().isFinal() || log.end() - last < leastInterval) {
                pausePlanned = false;
            } else if (log.end() - seen < PAUSE_BYTES) {
                pausePlanned = false;
                begin();
            } else {
                watchPause(log.end());
            }
        });
    }

    /** Schedules an attempt to reclaim space: promptly on a full disk, otherwise after a delay. */
    void segmentEmptied() {
        home.assertCurrent();
        if (lookPlanned) {
            return;
        }
        lookPlanned = true;
        long wait = isFull() && !lastFailed ? FULL_NANOS : spaceNotBeforeNanos - home.nanoTime();
        home.schedule(Math.max(FULL_NANOS, wait), this::look);
    }

    private boolean isFull() {
        return log.state().kind() == LogState.Kind.FULL;
    }

    private void look() {
        lookPlanned = false;
        if (current != null || log.state().isFinal()) {
            return; // rechecked when the current checkpoint commits
        }
        long freed = log.bytesBehindCheckpoints();
        long worthIt = isFull() ? 1 : Math.max(1, lastBytes * LOG_FOR_CHECKPOINT);
        // Deleting a segment needs two checkpoints at different positions.
        if (freed >= worthIt && (log.end() != last || contexts[0].journal().moveOn())) {
            begin();
        }
    }

    /** Writes a checkpoint covering all work so far, then runs {@code task}. Call on the first loop. */
    void now(Runnable task) {
        home.assertCurrent();
        whenDone.add(task);
        if (log.state().isFinal()) {
            finished();
        } else if (current == null) {
            begin();
        } else {
            again = true;
        }
    }

    private void begin() {
        written = 0;
        current = log.beginCheckpoint(log.end());
        marked = 0;
        for (LoopContext from : contexts) {
            home.send(from.loop, () -> {
                for (LoopContext to : contexts) {
                    from.loop.send(to.loop, () -> mark(to));
                }
            });
        }
    }

    private void mark(LoopContext at) {
        if (++at.checkpointMarks == contexts.length) {
            at.checkpointMarks = 0;
            at.loop.send(home, () -> {
                if (++marked == contexts.length) {
                    collect();
                }
            });
        }
    }

    private void collect() {
        moving.encode(home, this::append);
        collectHosts(List.copyOf(hosts), 0);
    }

    private void append(ByteBuffer piece) {
        written += piece.remaining();
        current.append(piece);
    }

    private void collectHosts(List<VirtualHost> all, int next) {
        if (next == all.size()) {
            collectQueues(0);
            return;
        }
        VirtualHost host = all.get(next);
        home.send(host.home().loop, () -> {
            List<ByteBuffer> pieces = topology(host);
            host.home().loop.send(home, () -> {
                pieces.forEach(this::append);
                collectHosts(all, next + 1);
            });
        });
    }

    private static List<ByteBuffer> topology(VirtualHost host) {
        List<ByteBuffer> pieces = new ArrayList<>();
        pieces.add(piece(1 + Long.BYTES).put(CheckpointPiece.HIGHEST_QUEUE).putLong(host.highestQueueId()).flip());
        ByteBuffer piece = null;
        for (TopologyRecord record : host.topology().durable()) {
            byte[] bytes = record.encode();
            if (piece != null && piece.remaining() < Integer.BYTES + bytes.length) {
                pieces.add(piece.flip());
                piece = null;
            }
            if (piece == null) {
                piece = piece(Math.max(PIECE_BYTES, 1 + Integer.BYTES + bytes.length)).put(CheckpointPiece.TOPOLOGY);
            }
            piece.putInt(bytes.length).put(bytes);
        }
        if (piece != null) {
            pieces.add(piece.flip());
        }
        return pieces;
    }

    private static ByteBuffer piece(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    private void collectQueues(int index) {
        if (index == contexts.length) {
            commit();
            return;
        }
        LoopContext context = contexts[index];
        home.send(context.loop, () -> new QueueCollector(context, index).run());
    }

    /** Snapshots one loop's queues over several iterations. Owned by that loop. */
    private final class QueueCollector implements Runnable {

        private final LoopContext context;
        private final int index;
        private final Deque<Queue> left;
        private final ByteBuffer space = piece(PIECE_BYTES);
        private QueueSnapshot snapshot;

        QueueCollector(LoopContext context, int index) {
            this.context = context;
            this.index = index;
            this.left = new ArrayDeque<>(context.queuesById.values());
        }

        @Override
        public void run() {
            if (current.pendingBytes() > MOST_PENDING_BYTES) {
                context.loop.schedule(BREATH_NANOS, this);
                return;
            }
            List<ByteBuffer> pieces = new ArrayList<>();
            int bytes = 0;
            while (bytes < PIECE_BYTES) {
                if (snapshot == null) {
                    Queue queue = left.poll();
                    if (queue == null) {
                        break;
                    }
                    snapshot = queue.snapshot();
                    continue;
                }
                space.clear();
                if (!snapshot.encodeNext(space)) {
                    snapshot = null;
                }
                space.flip();
                bytes += Math.max(space.remaining(), PIECE_BYTES / 64);
                // Copy to an exact-size buffer: there may be many queues, and most need only a few bytes.
                pieces.add(piece(space.remaining()).put(space).flip());
            }
            boolean done = snapshot == null && left.isEmpty();
            context.loop.send(home, () -> {
                pieces.forEach(Checkpoints.this::append);
                if (done) {
                    collectQueues(index + 1);
                } else {
                    home.send(context.loop, () -> context.loop.execute(this));
                }
            });
        }
    }

    private void commit() {
        current.commit(home, this::committed);
    }

    private void committed(IOException failure) {
        long position = current.position();
        current = null;
        lastFailed = failure != null;
        if (failure == null) {
            last = position;
            lastBytes = written;
            interval = Math.max(leastInterval, written * LOG_FOR_CHECKPOINT);
            spaceNotBeforeNanos = home.nanoTime() + SPACE_WAIT_NANOS;
            moving.checkpointed();
            planNext();
        } else {
            long times = failures.take(home.nanoTime());
            if (times > 0) {
                LogEvent.CHECKPOINT_FAILED.log(LOG,
                        "Checkpoint write failed; recovery will start from the previous checkpoint. Cause: {}{}",
                        failure.toString(),
                        times == 1 ? "" : " (" + (times - 1) + " similar messages suppressed)");
            }
            spaceNotBeforeNanos = home.nanoTime() + FAILED_WAIT_NANOS;
            plan(log.end() + RETRY_BYTES);
        }
        if (log.bytesBehindCheckpoints() > 0) {
            segmentEmptied();
        }
        if (again && failure == null) {
            again = false;
            begin();
        } else {
            again = false;
            finished();
        }
    }

    private void finished() {
        List<Runnable> tasks = whenDone;
        whenDone = new ArrayList<>();
        tasks.forEach(Runnable::run);
    }
}
