package io.sluicemq.server.embedded;

import java.util.List;

/**
 * The result of {@link SluiceMQ#reload}.
 *
 * @param applied changed keys that are now in effect, followed by descriptions of reverted runtime overrides
 * @param needRestart keys that differ from their startup values and take effect only after a restart
 */
public record ReloadReport(List<String> applied, List<String> needRestart) {

    public ReloadReport {
        applied = List.copyOf(applied);
        needRestart = List.copyOf(needRestart);
    }
}
