package io.sluicemq.dist;

import io.sluicemq.server.ProductVersion;
import picocli.CommandLine.IVersionProvider;

/** Provides the SluiceMQ and Java versions for {@code --version}. */
final class VersionProvider implements IVersionProvider {

    @Override
    public String[] getVersion() {
        return new String[] {"SluiceMQ " + ProductVersion.get() + " (Java " + Runtime.version() + ", "
                + System.getProperty("java.vendor") + ")"};
    }
}
