package io.sluicemq.standby;

import io.sluicemq.metadata.config.SiteConfiguration;
import io.sluicemq.metadata.config.format.ConfigException;
import io.sluicemq.server.ServeOptions;
import io.sluicemq.server.StandbySettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;

/** Compares the source's configuration with the file as a promotion would read it, reloaded or not. Thread-safe. */
final class ConfigurationComparison {

    private final ServeOptions options;
    private byte[] content = new byte[0];
    private SiteConfiguration own;

    ConfigurationComparison(ServeOptions options, SiteConfiguration started) {
        this.options = options;
        this.own = started;
    }

    synchronized List<String> differencesFrom(SiteConfiguration source) {
        try {
            byte[] latest = options.config() instanceof Path file ? Files.readAllBytes(file) : content;
            if (!Arrays.equals(latest, content)) {
                own = StandbySettings.read(options).configuration();
                content = latest;
            }
            return source.differencesOf(own);
        } catch (IOException | ConfigException e) {
            return List.of("the whole file, which is unreadable or invalid (see 'sluicemq config check')");
        }
    }
}
