package io.sluicemq.cluster.standby;

import io.sluicemq.api.admin.StandbyView;
import io.sluicemq.base.CountFormat;
import io.sluicemq.base.LogEvent;
import io.sluicemq.store.Journal;
import io.sluicemq.store.JournalSnapshot;
import io.sluicemq.store.replica.Epoch;
import java.io.IOException;
import java.util.Arrays;
import java.util.Optional;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A broker as the source of a standby: it records its runs, serves snapshots, and can be fenced. Thread-safe. */
public final class SourceSite {

    private static final Logger LOG = LoggerFactory.getLogger(SourceSite.class);

    private static final String FENCED = "this site is fenced";
    private static final String NOT_CONFIGURED = "this broker's configuration has no standby section";

    /** A leader rewrites this document to prove that no other node has confirmed anything. */
    private static final String BARRIER = "standby-barrier";

    /** The broker's documents besides the journal. */
    public interface SiteDocuments {
        /** @throws IllegalStateException if the history is not durable */
        void store(SiteHistory history);

        /** Returns those that a standby copies; see {@link SiteSnapshot#pack}. */
        byte[] pack() throws IOException;
    }

    /** The running broker engine. Its methods block, and report failures as unchecked exceptions. */
    public interface Engine {
        Journal journal();

        /** Returns when every confirmed change would survive a power failure. */
        void sync();

        /** Closes all clients and links, and accepts no new ones. */
        void stopServing(String reason);

        /**
         * Writes a checkpoint with the transient messages of durable queues, after {@link #stopServing}.
         *
         * @return the number of those that it lacks
         */
        long saveTransientMessages();
    }

    /**
     * @param stored false if the history could not be written, as on a full disk
     * @param complete whether the site is fenced and the synced journal has all that its clients have left
     */
    private record Serving(Engine engine, @Nullable Epoch epoch, SiteHistory history, boolean stored,
            boolean complete) {

        Serving with(SiteHistory next, boolean isComplete) {
            return new Serving(engine, epoch, next, true, isComplete);
        }
    }

    private final SiteDocuments documents;
    private final @Nullable StandbyOptions options;
    private volatile @Nullable StandbyPort port;

    /** Null without an engine, and on a site that has never had a standby. */
    private volatile @Nullable Serving serving;

    /** Whether the engine has stopped serving clients. It never resumes. */
    private volatile boolean closed;

    /** Whether an earlier engine has ended during the fence, and has discarded the transient messages that it had left. */
    private volatile boolean fenceInterrupted;

    /** @param options null if no standby is configured */
    public SourceSite(SiteDocuments documents, @Nullable StandbyOptions options) {
        this.documents = documents;
        this.options = options;
    }

    /** Opens the port, if a standby is configured. */
    public void listen() throws IOException {
        port = options == null ? null : new StandbyPort(options, this::open);
    }

    /** Applies the certificates and the rate, and returns false if the change needs a restart. */
    public boolean reload(StandbyOptions next) {
        if (port instanceof StandbyPort open && options != null && (next.keys() == null) == (options.keys() == null)) {
            open.configure(next);
            return true;
        }
        return false;
    }

    /**
     * Records the run of a new engine before it serves anyone, and returns whether it may serve.
     *
     * @param epoch null for a single broker
     */
    public boolean attach(Engine engine, @Nullable Epoch epoch, SiteHistory previous) {
        closed = false;
        fenceInterrupted = previous.isFenced() && !previous.isFenceComplete();
        if (options == null && previous.equals(SiteHistory.EMPTY)) {
            return true;
        }
        SiteHistory history = previous.withRun(engine.journal().recovery().end());
        boolean stored = true;
        try {
            documents.store(history);
        } catch (IllegalStateException e) {
            stored = false; // a broker must start on a full disk, so that its consumers can free space
            LogEvent.SETTINGS_COPY_FAILED.log(LOG, "The standby cannot copy until this succeeds: {}", e.getMessage());
        }
        if (history.isFenced()) {
            closed = true;
            LogEvent.SITE_FENCED.log(LOG, "This site is fenced, and serves no clients");
        }
        serving = new Serving(engine, epoch, history, stored, history.isFenceComplete());
        return !closed;
    }

    public void detach() {
        serving = null;
        closed = false;
    }

    /** False without an engine, and on a site that has never had a standby. */
    public boolean isAttached() {
        return serving != null;
    }

    /** Whether a fence has stopped the attached engine, which remains so after the fence is lifted. */
    public boolean isClosed() {
        return closed;
    }

    /** Empty unless a standby is configured and this node serves it. */
    public Optional<StandbyView> view() {
        return serving != null && port instanceof StandbyPort open
                ? Optional.of(new StandbyView(open.recoveryPointAgeMillis(), closed))
                : closed ? Optional.of(new StandbyView(OptionalLong.empty(), true)) : Optional.empty();
    }

    /** A change after the fence would be missing from a copy that already counts as complete. */
    public void requireUnfenced() {
        if (closed) {
            throw new IllegalStateException(FENCED + " for a switch to its standby, and accepts no changes");
        }
    }

    private Serving requireServing() {
        return Optional.ofNullable(serving).orElseThrow(() -> new IllegalStateException(NOT_CONFIGURED));
    }

    /**
     * Durably stops serving clients and links. Every snapshot that is opened after this returns is final.
     *
     * @throws IllegalStateException also if a switch would lose messages; the site then stays closed and no snapshot is
     *     final. Another call continues, unless the engine has ended meanwhile.
     */
    public synchronized void fence() {
        Serving before = requireServing();
        if (options == null) {
            throw new IllegalStateException(NOT_CONFIGURED);
        }
        if (before.complete) {
            return;
        }
        if (fenceInterrupted) {
            throw new IllegalStateException(
                    "this site has restarted or changed its leader before its fence was complete,"
                            + " so the transient messages that the fence had not saved may be lost. Accept that with"
                            + " 'sluicemq promote --yes', or cancel the switch with --lift");
        }
        SiteHistory begun = before.history.withIncompleteFence();
        documents.store(begun);
        closed = true;
        replace(before.with(begun, false));
        LogEvent.SITE_FENCED.log(LOG, "This site is fenced, and closes its connections");
        before.engine.stopServing(FENCED);
        long unsaved = before.engine.saveTransientMessages();
        if (unsaved > 0) {
            throw new IllegalStateException("this site serves no clients, but a switch would lose "
                    + CountFormat.format(unsaved, "transient message") + " that it could not save. Repeat the command,"
                    + " cancel it with --lift, or accept the loss with 'sluicemq promote --yes'");
        }
        SiteHistory fenced = begun.fenced();
        documents.store(fenced);
        replace(before.with(fenced, true));
    }

    /** The engine may have been discarded meanwhile. */
    private void replace(Serving next) {
        if (serving instanceof Serving current && current.engine == next.engine) {
            serving = next;
        }
    }

    /** Lets the next engine serve clients, and returns whether the site was fenced. */
    public synchronized boolean liftFence() {
        Serving before = requireServing();
        if (before.history.isFenced()) {
            replace(before.with(before.history, false)); // no further copy may count as final
            documents.store(before.history.unfenced());
            replace(before.with(before.history.unfenced(), false));
            fenceInterrupted = false;
        }
        return before.history.isFenced();
    }

    private synchronized void storeAgain() {
        if (serving instanceof Serving current && !current.stored) {
            documents.store(current.history);
            replace(current.with(current.history, current.complete));
        }
    }

    private StandbyPort.Opened open(long copiedEnd) throws IOException {
        long takenMillis = System.currentTimeMillis();
        if (!(serving instanceof Serving current)) {
            throw new IOException("this node does not lead");
        }
        try {
            if (!current.stored) {
                storeAgain();
            }
            if (current.epoch != null) {
                current.epoch.putDocument(BARRIER, new byte[0]);
            }
            current.engine.sync();
        } catch (RuntimeException e) {
            throw new IOException(e.getMessage(), e);
        }
        byte[] packed = documents.pack();
        JournalSnapshot files = current.engine.journal().openSnapshot(copiedEnd);
        try {
            // The journal must not have a virtual host that the settings lack.
            if (!Arrays.equals(packed, documents.pack())) {
                throw new IOException("the settings have just changed");
            }
        } catch (IOException | RuntimeException e) {
            files.close();
            throw e;
        }
        SiteHistory history = current.complete ? current.history : current.history.unfenced();
        return new StandbyPort.Opened(new SiteSnapshot(takenMillis, history, files.manifest(), packed), files);
    }

    public void close() {
        Optional.ofNullable(port).ifPresent(StandbyPort::close);
    }
}
