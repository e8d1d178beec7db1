package io.sluicemq.security;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.api.auth.ExternalLogin;

/** Parses a SASL XOAUTH2 response: {@code user=NAME ^A auth=Bearer TOKEN ^A ^A}. The token decides the user. */
final class SaslXoauth2ResponseParser {

    private static final String PREFIX = "auth=Bearer ";

    private SaslXoauth2ResponseParser() {}

    /** Throws {@link AuthenticationException} if the response has no JSON Web Token. */
    static Credentials read(byte[] response) {
        for (String field : new String(response, UTF_8).split("\1", -1)) {
            if (field.regionMatches(true, 0, PREFIX, 0, PREFIX.length())
                    && ExternalLogin.isToken(field.substring(PREFIX.length()))) {
                byte[] token = field.substring(PREFIX.length()).getBytes(UTF_8);
                return new Credentials("", token, 0, token.length);
            }
        }
        throw AuthenticationException.malformed("SASL XOAUTH2 response has no JSON Web Token");
    }
}
