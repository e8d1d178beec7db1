package io.sluicemq.metadata.config.listener;

import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.transport.KeyPasswords;
import io.sluicemq.transport.TlsServerContext;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** The values of {@link ListenerConfigKeys#LISTENER_TLS}; {@code clientCa} is null exactly if client-auth is none. */
public record TlsConfig(Path certificate, Path key, @Nullable Path clientCa, TlsServerContext.ClientAuth clientAuth,
        TlsServerContext.Version minVersion, KeyPasswords passwords) {

    /** Returns null if the certificate is missing, which the YAML reader has already reported. */
    public static @Nullable TlsConfig of(
            ConfigValues section, @Nullable Path clientCa, TlsServerContext.ClientAuth clientAuth) {
        return section.has(ListenerConfigKeys.TLS_CERTIFICATE)
                ? new TlsConfig(section.get(ListenerConfigKeys.TLS_CERTIFICATE),
                        section.find(ListenerConfigKeys.TLS_KEY)
                                .orElse(section.get(ListenerConfigKeys.TLS_CERTIFICATE)),
                        clientCa, clientAuth, minVersion(section), passwords(section, clientCa != null))
                : null;
    }

    /** @param withCa whether the section has a file of CA certificates */
    public static KeyPasswords passwords(ConfigValues section, boolean withCa) {
        return new KeyPasswords(section.find(ListenerConfigKeys.TLS_STORE_PASSWORD).orElse(null),
                section.find(ListenerConfigKeys.TLS_KEY_PASSWORD).orElse(null),
                section.find(ListenerConfigKeys.TLS_KEY_ALIAS).orElse(null),
                withCa ? section.find(ListenerConfigKeys.TLS_CA_PASSWORD).orElse(null) : null);
    }

    public static TlsServerContext.Version minVersion(ConfigValues section) {
        return section.get(ListenerConfigKeys.TLS_MIN_VERSION).equals("1.3")
                ? TlsServerContext.Version.V1_3
                : TlsServerContext.Version.V1_2;
    }
}
