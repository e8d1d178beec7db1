package io.sluicemq.server;

import io.sluicemq.cluster.standby.StandbyOptions;
import io.sluicemq.management.http.HttpOptions;
import io.sluicemq.metadata.ReloadableConfig;
import io.sluicemq.metadata.config.StandbyConfig;
import io.sluicemq.metadata.config.format.ConfigException;
import io.sluicemq.metadata.config.listener.HttpConfig;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The part of a broker's configuration that applies while the process is a standby.
 *
 * @param httpTls null for plain HTTP
 */
public record StandbySettings(Path data, StandbyOptions standby, HttpConfig http, HttpOptions.@Nullable Tls httpTls) {

    /** @throws ConfigException also if the configuration names no source */
    public static StandbySettings read(ServeOptions options) throws ConfigException {
        ReloadableConfig.LoadedConfig loaded = StandaloneServer.readIfFits(options);
        StandbyOptions standby = StandbyConfig.requireSources(loaded.standby(), loaded.settings()).options();
        return new StandbySettings(Objects.requireNonNull(loaded.config().data()), standby, loaded.config().http(),
                loaded.httpTls() == null ? null : ManagementEndpoints.toHttpTls(loaded.httpTls()));
    }
}
