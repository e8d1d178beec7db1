package io.sluicemq.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.testkit.TestCertificates;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.AlgorithmParameters;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.util.Base64;
import javax.crypto.Cipher;
import javax.crypto.EncryptedPrivateKeyInfo;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.PBEKeySpec;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class KeyStoresIT {

    private static final char[] PASSWORD = TestCertificates.PASSWORD.toCharArray();

    @TempDir
    private static Path directory;

    private static TestCertificates certificates;
    private static TlsFiles.Identity server;

    @BeforeAll
    static void create() throws Exception {
        certificates = TestCertificates.in(directory);
        server = TlsFiles.identity(certificates.certificate("server"), certificates.key("server"), KeyPasswords.NONE);
    }

    @Test
    void shouldReadTheNamedEntryOfAPkcs12Store() throws Exception {
        Path store = directory.resolve("keys.p12");

        assertThat(TlsFiles.identity(store, store, new KeyPasswords(TestCertificates.PASSWORD, null, "server", null)))
                .isEqualTo(server);
        assertThat(TlsFiles.trusted(store, TestCertificates.PASSWORD)).containsAll(server.chain());
        assertThatThrownBy(
                () -> TlsFiles.identity(store, store, new KeyPasswords(TestCertificates.PASSWORD, null, null, null)))
                .hasMessageContaining("key-alias");
        assertThatThrownBy(() -> TlsFiles.identity(store, store, new KeyPasswords("wrong", null, "server", null)))
                .hasMessageContaining("store-password");
        assertThatThrownBy(() -> TlsFiles.identity(store, store, new KeyPasswords(null, null, "server", null)))
                .hasMessageContaining("store-password");
        assertThatThrownBy(() -> TlsFiles.trusted(store, null)).hasMessageContaining("ca-password");
    }

    @Test
    void shouldReadAJksStoreWhoseKeyHasItsOwnPassword() throws Exception {
        KeyStore keys = KeyStore.getInstance("JKS");
        keys.load(null, null);
        keys.setKeyEntry("a", server.key(), "other".toCharArray(), server.chain().toArray(Certificate[]::new));
        Path store = directory.resolve("keys.jks");
        try (OutputStream out = Files.newOutputStream(store)) {
            keys.store(out, PASSWORD);
        }

        assertThat(TlsFiles.identity(store, store, new KeyPasswords(TestCertificates.PASSWORD, "other", null, null)))
                .isEqualTo(server);
        assertThatThrownBy(
                () -> TlsFiles.identity(store, store, new KeyPasswords(TestCertificates.PASSWORD, null, null, null)))
                .hasMessageContaining("key-password");
    }

    @Test
    void shouldReadAnEncryptedPemKey() throws Exception {
        String algorithm = "PBEWithHmacSHA256AndAES_256";
        Cipher cipher = Cipher.getInstance(algorithm);
        cipher.init(
                Cipher.ENCRYPT_MODE, SecretKeyFactory.getInstance(algorithm).generateSecret(new PBEKeySpec(PASSWORD)));
        byte[] encrypted = cipher.doFinal(server.key().getEncoded());
        AlgorithmParameters parameters = AlgorithmParameters.getInstance("PBES2");
        parameters.init(cipher.getParameters().getEncoded());
        Path key = Files.writeString(directory.resolve("encrypted.key"), "-----BEGIN ENCRYPTED PRIVATE KEY-----\n"
                + Base64.getMimeEncoder()
                        .encodeToString(new EncryptedPrivateKeyInfo(parameters, encrypted).getEncoded())
                + "\n-----END ENCRYPTED PRIVATE KEY-----\n");
        Path chain = certificates.certificate("server");

        assertThat(TlsFiles.identity(chain, key, new KeyPasswords(null, TestCertificates.PASSWORD, null, null)))
                .isEqualTo(server);
        assertThatThrownBy(() -> TlsFiles.identity(chain, key, KeyPasswords.NONE)).hasMessageContaining("key-password");
        assertThatThrownBy(() -> TlsFiles.identity(chain, key, new KeyPasswords(null, "wrong", null, null)))
                .hasMessageContaining("key-password");
    }
}
