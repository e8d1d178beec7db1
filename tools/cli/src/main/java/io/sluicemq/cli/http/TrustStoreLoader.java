package io.sluicemq.cli.http;

import io.sluicemq.base.TrustStores;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.util.Collection;
import javax.net.ssl.SSLContext;

/** Loads trusted certificates to use instead of the JVM trust store. */
public final class TrustStoreLoader {

    private TrustStoreLoader() {}

    /**
     * Returns a TLS context that trusts only the certificates in a PEM file.
     *
     * @throws InvalidClientConfigException if the file is unreadable or contains no certificate
     */
    public static SSLContext load(Path file) throws InvalidClientConfigException {
        try (InputStream in = Files.newInputStream(file)) {
            Collection<? extends Certificate> found = CertificateFactory.getInstance("X.509").generateCertificates(in);
            if (found.isEmpty()) {
                throw new InvalidClientConfigException(file + " contains no PEM certificate");
            }
            return TrustStores.clientContext(found);
        } catch (NoSuchFileException e) {
            throw new InvalidClientConfigException("CA certificate file not found: " + file);
        } catch (IOException e) {
            throw InvalidClientConfigException.unreadable(file, e);
        } catch (CertificateException e) {
            throw new InvalidClientConfigException(file + " is not a valid PEM certificate file");
        }
    }
}
