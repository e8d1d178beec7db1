package io.sluicemq.security.external;

import com.unboundid.ldap.sdk.LDAPException;
import com.unboundid.ldap.sdk.ResultCode;
import com.unboundid.util.ssl.HostNameSSLSocketVerifier;
import com.unboundid.util.ssl.SSLSocketVerifier;
import java.io.IOException;
import java.net.InetAddress;
import java.security.cert.CertificateParsingException;
import java.security.cert.X509Certificate;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import javax.net.ssl.SSLSocket;

/** Verifies a server's name (RFC 4513 §3.1.3). The library's verifier accepts any certificate for a loopback address. */
final class LdapHostNameVerifier extends SSLSocketVerifier {

    /** The type of a subject alternative name (RFC 5280 §4.2.1.6). */
    private static final Integer IP_ADDRESS = 7;

    @Override
    public void verifySSLSocket(String host, int port, SSLSocket socket) throws LDAPException {
        new HostNameSSLSocketVerifier(true).verifySSLSocket(host, port, socket);
        try {
            if (host.matches("[\\d.]+|.*:.*") && !hasAddress(socket)) {
                throw new LDAPException(ResultCode.CONNECT_ERROR, "the certificate is not valid for " + host);
            }
        } catch (IOException | CertificateParsingException e) {
            throw new LDAPException(ResultCode.CONNECT_ERROR, e);
        }
    }

    private static boolean hasAddress(SSLSocket socket) throws IOException, CertificateParsingException {
        X509Certificate certificate = (X509Certificate) socket.getSession().getPeerCertificates()[0];
        Collection<List<?>> names = Objects.requireNonNullElse(certificate.getSubjectAlternativeNames(), List.of());
        return names.stream().anyMatch(name -> IP_ADDRESS.equals(name.getFirst())
                && InetAddress.ofLiteral(name.get(1).toString()).equals(socket.getInetAddress()));
    }
}
