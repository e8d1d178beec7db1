package io.sluicemq.base;

import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.util.Collection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;

/** Makes the JDK's TLS implementation trust the given issuers, or those of the JVM if there are none. */
public final class TrustStores {

    private TrustStores() {}

    public static TrustManager[] managers(Collection<? extends Certificate> issuers)
            throws GeneralSecurityException, IOException {
        KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        for (Certificate issuer : issuers) {
            store.setCertificateEntry("ca" + store.size(), issuer);
        }
        TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(issuers.isEmpty() ? null : store);
        return trust.getTrustManagers();
    }

    /** Returns a context for a client that presents no certificate. */
    public static SSLContext clientContext(Collection<? extends Certificate> issuers) {
        try {
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(null, managers(issuers), null);
            return context;
        } catch (GeneralSecurityException | IOException e) {
            throw new IllegalStateException("cannot create a TLS context", e);
        }
    }
}
