package io.sluicemq.broker.resource.memory;

import io.sluicemq.base.LogEvent;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.OneShotTimer;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs the start and the end of a disk alarm, which lasts while the journal is full or a holder is at its share. An alarm
 * that closely follows another is logged only if it outlasts the rate limit. The end of a logged alarm is always logged.
 */
@LoopOwned
public final class DiskAlarmLog {

    private static final Logger LOG = LoggerFactory.getLogger(DiskAlarmLog.class);
    private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Loop home;
    private final List<LoopMemoryTracker> loops;
    private final OneShotTimer timer;

    private boolean active;
    private boolean collecting;
    private boolean logged;
    private long sinceNanos;
    private long nextLineNanos;

    DiskAlarmLog(Loop home, List<LoopMemoryTracker> loops) {
        this.home = home;
        this.loops = loops;
        this.timer = new OneShotTimer(home);
        this.nextLineNanos = home.nanoTime();
    }

    /** Call on the first loop. */
    public void setActive(boolean nowActive) {
        if (nowActive && !active) {
            sinceNanos = home.nanoTime();
        }
        active = nowActive;
        update();
    }

    private void update() {
        if (collecting || active == logged) {
            return;
        }
        long now = home.nanoTime();
        if (!active) {
            logged = false;
            LogEvent.DISK_ALARM_CLEARED.log(LOG, "Disk alarm cleared after {} ms",
                    TimeUnit.NANOSECONDS.toMillis(now - sinceNanos));
        } else if (now - nextLineNanos < 0) {
            timer.start(nextLineNanos - now, this::update);
        } else {
            nextLineNanos = now + INTERVAL_NANOS;
            collecting = true;
            LargestHolders.collect(home, loops, MemoryHolderTracker::largestOnDisk, this::logRaised);
        }
    }

    private void logRaised(String holders) {
        LogEvent.DISK_ALARM_HOLDERS.log(LOG, "Disk alarm raised; largest holders: {}",
                holders.isEmpty() ? "none" : holders);
        collecting = false;
        logged = true;
        update();
    }
}
