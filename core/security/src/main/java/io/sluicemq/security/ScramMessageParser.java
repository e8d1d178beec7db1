package io.sluicemq.security;

import io.sluicemq.base.CryptoFunctions;
import java.nio.charset.StandardCharsets;
import java.util.Base64;

/** Parses SCRAM client messages (RFC 5802 §5, §7). Throws {@link AuthenticationException} for malformed input. */
final class ScramMessageParser {

    private static final int NONCE_BYTES = 24;

    private ScramMessageParser() {}

    /**
     * A {@code client-first-message}.
     *
     * @param gs2Header the GS2 header, including its final comma
     * @param bare the message without that header
     * @param name the unescaped user name, before SASLprep
     */
    record ClientFirst(String gs2Header, String bare, String name, String nonce) {

        static ClientFirst read(byte[] response) {
            String text = text(response);
            int flagEnd = comma(text, 0);
            int headerEnd = comma(text, flagEnd + 1) + 1;
            switch (text.substring(0, flagEnd)) {
                case "n", "y" -> {}
                case String flag when flag.startsWith("p=") ->
                    throw AuthenticationException.malformed("SCRAM channel binding is not supported");
                default -> throw AuthenticationException.malformed("invalid SCRAM channel binding flag");
            }
            String authzid = text.substring(flagEnd + 1, headerEnd - 1);
            String bare = text.substring(headerEnd);
            if (bare.startsWith("m=")) {
                throw AuthenticationException.malformed("mandatory SCRAM extensions are not supported");
            }
            int nameEnd = comma(bare, 0);
            String name = name(value("n=", bare.substring(0, nameEnd)));
            if (!authzid.isEmpty() && !name(value("a=", authzid)).equals(name)) {
                throw new AuthenticationException(name, "authorization identity differs from the user name");
            }
            int nonceEnd = bare.indexOf(',', nameEnd + 1);
            String nonce =
                    value("r=", nonceEnd < 0 ? bare.substring(nameEnd + 1) : bare.substring(nameEnd + 1, nonceEnd));
            if (!nonce.chars().allMatch(c -> c > ' ' && c < 0x7f)) {
                throw AuthenticationException.malformed("SCRAM nonce contains invalid characters");
            }
            return new ClientFirst(text.substring(0, headerEnd), bare, name, nonce);
        }

        /** RFC 5802 §5.1: {@code =2C} stands for a comma and {@code =3D} for an equals sign. */
        private static String name(String escaped) {
            var name = new StringBuilder(escaped.length());
            for (int i = 0; i < escaped.length(); i++) {
                char c = escaped.charAt(i);
                if (c != '=') {
                    name.append(c);
                } else if (escaped.startsWith("=2C", i)) {
                    name.append(',');
                    i += 2;
                } else if (escaped.startsWith("=3D", i)) {
                    name.append('=');
                    i += 2;
                } else {
                    throw AuthenticationException.malformed("invalid escape sequence in SCRAM user name");
                }
            }
            return name.toString();
        }
    }

    /** A {@code client-final-message}. */
    record ClientFinal(String withoutProof, byte[] channelBinding, String nonce, byte[] proof) {

        static ClientFinal read(byte[] response) {
            String text = text(response);
            int bindingEnd = comma(text, 0);
            int nonceEnd = comma(text, bindingEnd + 1);
            int proofAt = text.lastIndexOf(',');
            return new ClientFinal(
                    text.substring(0, proofAt),
                    base64(value("c=", text.substring(0, bindingEnd))),
                    value("r=", text.substring(bindingEnd + 1, nonceEnd)),
                    base64(value("p=", text.substring(proofAt + 1))));
        }

        private static byte[] base64(String text) {
            try {
                return Base64.getDecoder().decode(text);
            } catch (IllegalArgumentException e) {
                throw AuthenticationException.malformed("invalid Base64 in SCRAM message");
            }
        }
    }

    private static String text(byte[] response) {
        return Credentials.text(response, 0, response.length);
    }

    private static int comma(String text, int from) {
        int at = text.indexOf(',', from);
        if (at < 0) {
            throw AuthenticationException.malformed("incomplete SCRAM message");
        }
        return at;
    }

    private static String value(String name, String attribute) {
        if (!attribute.startsWith(name) || attribute.length() == name.length()) {
            throw AuthenticationException.malformed("SCRAM attribute " + name + " is missing or empty");
        }
        return attribute.substring(name.length());
    }

    static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    static String newNonce() {
        return base64(CryptoFunctions.randomBytes(NONCE_BYTES));
    }

    static String base64(byte[] bytes) {
        return Base64.getEncoder().encodeToString(bytes);
    }
}
