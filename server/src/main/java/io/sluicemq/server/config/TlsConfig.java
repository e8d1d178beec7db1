package io.sluicemq.server.config;

import io.sluicemq.base.option.Settings;
import io.sluicemq.transport.Tls;
import java.nio.file.Path;

/** The values of {@link ListenersSection#LISTENER_TLS}; {@code clientCa} is null exactly if client-auth is none. */
public record TlsConfig(Path certificate, Path key, Path clientCa, Tls.ClientAuth clientAuth, Tls.Version minVersion) {

    static Tls.Version minVersion(Settings section) {
        return section.get(ListenersSection.TLS_MIN_VERSION).equals("1.3") ? Tls.Version.V1_3 : Tls.Version.V1_2;
    }
}
