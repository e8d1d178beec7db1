package io.sluicemq.campaign.noisy;

import io.sluicemq.testkit.TestCertificates;
import java.io.File;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** The ports of a broker on loopback, and the trust in its certificate. */
record BrokerEndpoints(int port, int tlsPort, int httpPort, SSLContext tls) {

    /** The arguments are the three ports and the path of a trust store, as text that a child process can receive. */
    static BrokerEndpoints parse(String... arguments) throws IOException, GeneralSecurityException {
        TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(KeyStore.getInstance(new File(arguments[3]), TestCertificates.PASSWORD.toCharArray()));
        SSLContext tls = SSLContext.getInstance("TLS");
        tls.init(null, trust.getTrustManagers(), null);
        return new BrokerEndpoints(
                Integer.parseInt(arguments[0]), Integer.parseInt(arguments[1]), Integer.parseInt(arguments[2]), tls);
    }
}
