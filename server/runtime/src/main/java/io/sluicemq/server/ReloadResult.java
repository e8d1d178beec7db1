package io.sluicemq.server;

import io.sluicemq.base.option.ConfigEntry;
import io.sluicemq.metadata.config.ServerConfigKeys;
import java.nio.file.Path;
import java.util.List;

/**
 * The result of reloading the configuration.
 *
 * @param applied changed keys that are now in effect, followed by descriptions of reverted runtime overrides
 * @param needRestart keys that differ from their startup values and take effect only after a restart
 */
public record ReloadResult(Path file, List<String> applied, List<String> needRestart) {

    static final List<String> RELOADABLE = ServerConfigKeys.RELOADABLE.stream().map(ConfigEntry::key).toList();

    public ReloadResult {
        applied = List.copyOf(applied);
        needRestart = List.copyOf(needRestart);
    }

    @Override
    public String toString() {
        String changed = applied.isEmpty() ? "no changes applied" : "changed " + String.join(", ", applied);
        String later = needRestart.isEmpty() ? "" : "; restart required for: " + String.join(", ", needRestart);
        return "Reloaded " + file + ": " + changed + later;
    }
}
