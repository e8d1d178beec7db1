package io.sluicemq.crash.standby;

import io.sluicemq.crash.CatchUpOptions;
import io.sluicemq.crash.CatchUpRounds;
import io.sluicemq.crash.SmallFileSystem;
import io.sluicemq.harness.ResourceStack;
import io.sluicemq.standby.StandbyPromotion.Consent;
import io.sluicemq.testkit.TcpProxy;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;

/** A single broker and its standby for {@link CatchUpRounds}. */
final class SmallDiskSites implements CatchUpRounds.Deployment {

    /** The backlog and its bursts must stay below the size at which a lone queue resumes, which is about 104 MiB of this. */
    private static final int DISK_MEBIBYTES = 184;
    private static final int BACKLOG_MEBIBYTES = 88;

    private final StandbySite standby;
    private final TcpProxy path;
    private StandbySite source;

    private SmallDiskSites(StandbySite source, StandbySite standby, TcpProxy path) {
        this.source = source;
        this.standby = standby;
        this.path = path;
    }

    static void run(Path directory, String settings, CatchUpOptions options, Random random) throws Exception {
        int[] ports = StandbySite.freePorts();
        try (var disks = new ResourceStack();
                var source = new StandbySite(directory.resolve("a"), ports[0], options.command());
                var standby = new StandbySite(directory.resolve("b"), ports[1], options.command());
                TcpProxy path = TcpProxy.to(source.standbyPort(0))) {
            disks.push(new SmallFileSystem(source.data(), DISK_MEBIBYTES));
            disks.push(new SmallFileSystem(standby.data(), DISK_MEBIBYTES));
            source.configure(1, List.of(), settings, "");
            standby.configure(1, List.of(path.port()), settings, "");
            source.startBrokers();
            standby.startStandby();
            source.awaitServing();
            new CatchUpRounds(new SmallDiskSites(source, standby, path), BACKLOG_MEBIBYTES, random, System.out)
                    .run(options);
        }
    }

    @Override
    public int port() {
        return source.clientPort();
    }

    @Override
    public Path sourceData() {
        return source.data();
    }

    @Override
    public Path copyJournal() {
        return standby.data().resolve("standby/log");
    }

    @Override
    public boolean repairsSource() {
        return false;
    }

    /** The log is not checked, because it reports the injected corruption as an error. */
    @Override
    public void killCopy() {
        standby.close();
    }

    @Override
    public void startCopy() throws IOException {
        standby.startStandby();
    }

    @Override
    public void limitPath(long bytesPerSecond) {
        path.limitBandwidth(bytesPerSecond);
    }

    @Override
    public void awaitCopy() throws InterruptedException {
        standby.awaitCopyOf(source);
    }

    @Override
    public void failOver() throws InterruptedException {
        source.close();
        standby.promote(Consent.ACCEPT_LOSS);
        source = standby;
        source.awaitServing();
    }

    @Override
    public void await(String expectation, Callable<Boolean> condition) throws InterruptedException {
        source.await(expectation, condition);
    }
}
