package io.sluicemq.peers;

import io.sluicemq.peers.SurfaceDifference.Mismatch;
import java.util.regex.Pattern;

/** The parts of RabbitMQ's error texts that clients and applications search for. */
final class MatchedErrorTexts {

    private static final Pattern MATCHED = Pattern.compile(String.join("|",
            "no RESOURCE", "cannot obtain exclusive access to locked RESOURCE", "RESOURCE (in use|not empty)",
            "inequivalent arg", "invalid arg '[^']*' for RESOURCE", "access to RESOURCE refused for user '[^']*'",
            "unknown exchange type '[^']*'").replace("RESOURCE", "(queue|exchange) '[^']*' in vhost '[^']*'"));

    private MatchedErrorTexts() {}

    /** Returns whether two error texts differ only outside these parts. */
    static boolean agree(Mismatch mismatch) {
        return mismatch.field().equals(SurfaceRun.REASON)
                && MATCHED.matcher(mismatch.theirs()).results()
                        .allMatch(part -> mismatch.ours().contains(part.group()));
    }
}
