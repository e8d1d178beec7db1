package io.sluicemq.security;

import io.sluicemq.api.auth.ExternalLogin;
import io.sluicemq.base.Utf8Decoder;
import java.nio.charset.StandardCharsets;

/** A user name and password from a SASL response. The password is a range of the response and is not copied. */
record Credentials(String name, byte[] response, int passwordOffset, int passwordLength) {

    Credentials {
        if (name.isEmpty() && passwordLength == 0) {
            throw AuthenticationException.missingCredentials();
        }
        if (passwordLength == 0
                || name.isEmpty() && !ExternalLogin.isToken(password(response, passwordOffset, passwordLength))) {
            throw AuthenticationException.malformed("empty user name or password");
        }
    }

    private static String password(byte[] response, int from, int length) {
        return new String(response, from, length, StandardCharsets.UTF_8);
    }

    String password() {
        return password(response, passwordOffset, passwordLength);
    }

    /** A token names its user, so it needs no name. */
    boolean isToken() {
        return ExternalLogin.isToken(password());
    }

    /** Decodes a range of a response as strict UTF-8. */
    static String text(byte[] response, int from, int length) {
        if (Utf8Decoder.decode(response, from, length) instanceof String text) {
            return text;
        }
        throw AuthenticationException.malformed("user name is not valid UTF-8");
    }

    @Override
    public String toString() {
        return "credentials of '" + name + "'";
    }
}
