package io.sluicemq.transport;

import io.netty.buffer.ByteBufAllocator;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslProvider;
import io.sluicemq.transport.TlsFileException.Part;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.MessageDigest;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.time.Instant;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;

/** A listener's certificate, key and client authentication settings for TLS 1.2 or 1.3. Immutable. */
public final class TlsServerContext {

    /** The minimum TLS version. */
    public enum Version {
        V1_2("TLSv1.3", "TLSv1.2"),
        V1_3("TLSv1.3");

        private final String[] protocols;

        Version(String... protocols) {
            this.protocols = protocols;
        }
    }

    private static final Pattern KEY =
            Pattern.compile("-----BEGIN PRIVATE KEY-----([A-Za-z0-9+/=\\s]+)-----END PRIVATE KEY-----");

    private static final Pattern OTHER_KEY = Pattern.compile("-----BEGIN ([A-Z0-9 ]+ PRIVATE KEY)-----");

    /** Whether clients must present a certificate. */
    public enum ClientAuth {
        NONE(io.netty.handler.ssl.ClientAuth.NONE),
        /** A client without a certificate is accepted; an invalid certificate is rejected. */
        OPTIONAL(io.netty.handler.ssl.ClientAuth.OPTIONAL),
        REQUIRED(io.netty.handler.ssl.ClientAuth.REQUIRE);

        private final io.netty.handler.ssl.ClientAuth netty;

        ClientAuth(io.netty.handler.ssl.ClientAuth netty) {
            this.netty = netty;
        }
    }

    private final SslContext context;
    private final X509Certificate leaf;
    private final Version minVersion;
    private final byte[] fingerprint;

    private TlsServerContext(SslContext context, X509Certificate leaf, Version minVersion, byte[] fingerprint) {
        this.context = context;
        this.leaf = leaf;
        this.minVersion = minVersion;
        this.fingerprint = fingerprint;
    }

    /** Calls {@link #read(Path, Path, Path, ClientAuth, Version)} with TLS 1.2 as the minimum version. */
    public static TlsServerContext read(Path certificate, Path key, Path clientCa, ClientAuth clientAuth)
            throws TlsFileException {
        return read(certificate, key, clientCa, clientAuth, Version.V1_2);
    }

    /**
     * Loads a context from PEM files.
     *
     * @param certificate the server certificate, followed by any intermediate certificates
     * @param key the unencrypted PKCS#8 private key
     * @param clientCa the CAs trusted to issue client certificates; null if client authentication is disabled
     * @throws TlsFileException if a file is unreadable or invalid
     */
    public static TlsServerContext read(Path certificate, Path key, Path clientCa, ClientAuth clientAuth,
            Version minVersion)
            throws TlsFileException {
        if ((clientCa == null) != (clientAuth == ClientAuth.NONE)) {
            throw new IllegalArgumentException("a client CA must be set if and only if client authentication is on");
        }
        X509Certificate[] chain = certificates(Part.CERTIFICATE, certificate);
        PrivateKey privateKey = privateKey(key, chain[0].getPublicKey());
        SslContextBuilder builder = SslContextBuilder.forServer(privateKey, chain)
                .sslProvider(SslProvider.JDK)
                .protocols(minVersion.protocols)
                .clientAuth(clientAuth.netty);
        X509Certificate[] issuers = clientCa == null ? new X509Certificate[0] : certificates(Part.CLIENT_CA, clientCa);
        if (clientCa != null) {
            builder.trustManager(issuers);
        }
        try {
            return new TlsServerContext(builder.build(), chain[0], minVersion,
                    fingerprint(chain, issuers, clientAuth + " " + minVersion));
        } catch (SSLException e) {
            throw new TlsFileException(Part.CERTIFICATE, "invalid certificate: " + e.getMessage(), e);
        }
    }

    private static byte[] fingerprint(X509Certificate[] chain, X509Certificate[] issuers, String settings)
            throws TlsFileException {
        try {
            MessageDigest digest = MessageDigest.getInstance("SHA-256");
            for (X509Certificate each : chain) {
                digest.update(each.getEncoded());
            }
            digest.update((byte) '/');
            for (X509Certificate each : issuers) {
                digest.update(each.getEncoded());
            }
            return digest.digest(settings.getBytes(StandardCharsets.US_ASCII));
        } catch (GeneralSecurityException e) {
            throw new TlsFileException(Part.CERTIFICATE, "invalid certificate: " + e.getMessage(), e);
        }
    }

    /** Whether both contexts have the same certificates, client authentication mode and minimum version. */
    public boolean isEquivalentTo(TlsServerContext other) {
        return Arrays.equals(fingerprint, other.fingerprint);
    }

    public Instant validUntil() {
        return leaf.getNotAfter().toInstant();
    }

    @Override
    public String toString() {
        return "certificate of " + leaf.getSubjectX500Principal().getName() + ", valid until " + validUntil();
    }

    /** Returns the JDK context, for servers that do not use Netty. */
    public SSLContext context() {
        return ((JdkSslContext) context).context();
    }

    /** Returns the enabled versions by their JSSE names, such as {@code TLSv1.3}, newest first. */
    public List<String> versions() {
        return List.of(minVersion.protocols);
    }

    /** Creates the handler for one connection, which enforces its own handshake timeout. */
    SslHandler handler(ByteBufAllocator allocator) {
        SslHandler handler = context.newHandler(allocator);
        handler.setHandshakeTimeoutMillis(0);
        return handler;
    }

    private static X509Certificate[] certificates(Part part, Path file) throws TlsFileException {
        byte[] bytes = bytes(part, file);
        try {
            X509Certificate[] found = CertificateFactory.getInstance("X.509")
                    .generateCertificates(new ByteArrayInputStream(bytes))
                    .toArray(X509Certificate[]::new);
            if (found.length == 0) {
                throw new TlsFileException(part, "file contains no certificate", null);
            }
            return found;
        } catch (CertificateException e) {
            throw new TlsFileException(part, "file is not a valid PEM certificate chain", e);
        }
    }

    private static PrivateKey privateKey(Path file, PublicKey publicKey) throws TlsFileException {
        String text = new String(bytes(Part.KEY, file), StandardCharsets.US_ASCII);
        Matcher matcher = KEY.matcher(text);
        if (!matcher.find()) {
            Matcher other = OTHER_KEY.matcher(text);
            throw new TlsFileException(
                    Part.KEY,
                    other.find()
                            ? "unsupported key format " + other.group(1)
                                    + "; convert it to PKCS#8 with 'openssl pkcs8 -topk8 -nocrypt'"
                            : "file contains no PRIVATE KEY in PEM format",
                    null);
        }
        PrivateKey key;
        try {
            byte[] encoded = Base64.getMimeDecoder().decode(matcher.group(1));
            key = KeyFactory.getInstance(publicKey.getAlgorithm()).generatePrivate(new PKCS8EncodedKeySpec(encoded));
        } catch (GeneralSecurityException | IllegalArgumentException e) {
            throw new TlsFileException(
                    Part.KEY, "certificate requires a valid " + publicKey.getAlgorithm() + " private key", e);
        }
        if (!isKeyPair(key, publicKey)) {
            throw new TlsFileException(Part.KEY, "private key does not match the certificate", null);
        }
        return key;
    }

    private static boolean isKeyPair(PrivateKey key, PublicKey publicKey) {
        try {
            String algorithm = switch (publicKey.getAlgorithm()) {
                case "RSA" -> "SHA256withRSA";
                case "EC" -> "SHA256withECDSA";
                default -> publicKey.getAlgorithm();
            };
            Signature signature = Signature.getInstance(algorithm);
            signature.initSign(key);
            byte[] signed = signature.sign();
            signature.initVerify(publicKey);
            return signature.verify(signed);
        } catch (GeneralSecurityException e) {
            return false;
        }
    }

    private static byte[] bytes(Part part, Path file) throws TlsFileException {
        try {
            return Files.readAllBytes(file);
        } catch (NoSuchFileException e) {
            throw new TlsFileException(part, "no such file", e);
        } catch (IOException e) {
            throw new TlsFileException(part, "cannot read file: " + e, e);
        }
    }
}
