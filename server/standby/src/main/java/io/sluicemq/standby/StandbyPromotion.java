package io.sluicemq.standby;

import io.sluicemq.adminapi.ApiJson;
import io.sluicemq.adminclient.AdminSocketClient;
import io.sluicemq.adminclient.AdminSocketUnreachableException;
import io.sluicemq.base.FileErrorFormatter;
import io.sluicemq.base.LogSanitizer;
import io.sluicemq.datadir.DataDirectory;
import io.sluicemq.datadir.DataDirectoryException;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;

/** The command that promotes a standby: through the admin socket of its process, or on the files if it is stopped. */
public final class StandbyPromotion {

    private StandbyPromotion() {}

    /** The operator's consent to {@link #run}. */
    public enum Consent {
        DRY_RUN,
        LOSSLESS,
        ACCEPT_LOSS
    }

    /**
     * Prints what a promotion loses, and then promotes a running or stopped standby.
     *
     * @return 0 if it was promoted or the dry run has found a copy, 1 if not, 2 if the directory is unusable
     */
    public static int run(Path data, Consent consent, boolean allowCorrupt, PrintWriter out, PrintWriter err) {
        try {
            if (!DataDirectory.isDataDirectory(data)) {
                throw new DataDirectoryException(data + " is not the data directory of a standby");
            }
            try (DataDirectory locked = DataDirectory.open(data)) {
                StandbyReplicator.Status status = StandbyReplicator.statusOf(locked, allowCorrupt);
                out.println("The standby is not running, so its copy does not advance.");
                if (!proceeds(StandbyProcess.describeUnconfirmed(status), false, consent, out)) {
                    return consent == Consent.DRY_RUN ? 0 : 1;
                }
                StandbyReplicator.promote(locked, allowCorrupt);
                out.println("Promoted. Start the broker with 'sluicemq serve'.");
                return 0;
            } catch (DataDirectoryException e) {
                if (!e.isInUse() || allowCorrupt) {
                    throw e;
                }
                return promoteRunning(data, consent, out);
            }
        } catch (DataDirectoryException | AdminSocketUnreachableException e) {
            err.println("sluicemq: " + e.getMessage());
            return 2;
        } catch (IOException e) {
            err.println("sluicemq: " + FileErrorFormatter.describe(e));
            return 1;
        } finally {
            out.flush();
            err.flush();
        }
    }

    private static int promoteRunning(Path data, Consent consent, PrintWriter out)
            throws IOException, AdminSocketUnreachableException {
        AdminSocketClient.Response status = AdminSocketClient.request(
                data, "GET", StandbyProcess.STATUS_PATH + (consent == Consent.LOSSLESS ? "?wait=start" : ""), null);
        if (status.status() == StandbyProcess.IN_PROGRESS) {
            out.println("Waiting for the latest copy from the source.");
            out.flush();
        }
        while (status.status() == StandbyProcess.IN_PROGRESS) {
            status = AdminSocketClient.request(data, "GET", StandbyProcess.STATUS_PATH + "?wait=resume", null);
        }
        if (!status.isSuccess()) {
            throw new IOException("the process in " + data + " is not a standby, or has already been promoted");
        }
        if (status.json().has("promoting")) {
            out.println("A promotion is already in progress.");
            return consent == Consent.DRY_RUN ? 0 : awaitPromotion(data, consent, out);
        }
        status.json().path("problems").forEach(each -> out.println("Cannot copy from " + each.asString()));
        status.json().path("differences").forEach(each -> out.println(
                "This site's configuration differs from that of the source in "
                        + LogSanitizer.sanitize(each.asString())));
        if (!status.json().has("description")) {
            throw new IOException(status.json().has("defect")
                    ? status.json().path("defect").asString()
                    : "the first copy is not complete, so there is nothing to promote");
        }
        if (!proceeds(status.json().path("description").asString(), status.json().path("final").asBoolean(), consent,
                out)) {
            return consent == Consent.DRY_RUN ? 0 : 1;
        }
        // A needless --yes must not make links repeat their transfers.
        return awaitPromotion(data, status.json().path("final").asBoolean() ? Consent.LOSSLESS : consent, out);
    }

    /** Without an answer, the directory decides: the rename of its journal is the promotion. */
    private static int awaitPromotion(Path data, Consent consent, PrintWriter out) throws IOException {
        out.println("Verifying the copy. The promotion continues if this command is interrupted.");
        out.flush();
        String target = StandbyProcess.PROMOTE_PATH + "?accept_loss=" + (consent == Consent.ACCEPT_LOSS);
        String problem;
        try {
            AdminSocketClient.Response response;
            do {
                response = AdminSocketClient.request(data, "POST", target, ApiJson.object());
            } while (response.status() == StandbyProcess.IN_PROGRESS);
            if (response.status() == 200) {
                out.println("Promoted. The process continues as the broker.");
                return 0;
            }
            problem = response.reason();
        } catch (AdminSocketUnreachableException e) {
            problem = e.getMessage() + ". If the standby still runs, the promotion may continue; see its log and repeat"
                    + " this command";
        }
        if (!Files.isDirectory(data.resolve(DataDirectory.JOURNAL_DIRECTORY)) || DataDirectory.isStandby(data)) {
            throw new IOException("not promoted: " + problem);
        }
        out.println("Promoted, but the process has not confirmed it. If no broker runs, start 'sluicemq serve'.");
        return 0;
    }

    private static boolean proceeds(String description, boolean isFinal, Consent consent, PrintWriter out) {
        out.println(description);
        if (consent == Consent.LOSSLESS && !isFinal) {
            out.println("Nothing was changed. Add --yes to accept the loss.");
        }
        out.flush();
        return consent == Consent.ACCEPT_LOSS || consent == Consent.LOSSLESS && isFinal;
    }
}
