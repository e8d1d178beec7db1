package io.sluicemq.server.config.listener;

import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.transport.TlsServerContext;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** The values of {@link ListenerConfigKeys#LISTENER_TLS}; {@code clientCa} is null exactly if client-auth is none. */
public record TlsConfig(Path certificate, Path key, @Nullable Path clientCa, TlsServerContext.ClientAuth clientAuth,
        TlsServerContext.Version minVersion) {

    /** Returns null if the certificate or the key is missing, which the YAML reader has already reported. */
    public static @Nullable TlsConfig of(
            ConfigValues section, @Nullable Path clientCa, TlsServerContext.ClientAuth clientAuth) {
        return section.has(ListenerConfigKeys.TLS_CERTIFICATE) && section.has(ListenerConfigKeys.TLS_KEY)
                ? new TlsConfig(section.get(ListenerConfigKeys.TLS_CERTIFICATE),
                        section.get(ListenerConfigKeys.TLS_KEY), clientCa, clientAuth, minVersion(section))
                : null;
    }

    public static TlsServerContext.Version minVersion(ConfigValues section) {
        return section.get(ListenerConfigKeys.TLS_MIN_VERSION).equals("1.3")
                ? TlsServerContext.Version.V1_3
                : TlsServerContext.Version.V1_2;
    }
}
