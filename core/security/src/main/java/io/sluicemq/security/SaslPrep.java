package io.sluicemq.security;

import com.ongres.saslprep.SASLprep;
import io.sluicemq.base.Utf8Decoder;
import org.jspecify.annotations.Nullable;

/**
 * Normalizes user names and passwords with SASLprep (RFC 4013). Code points unassigned in Unicode 3.2 are allowed in
 * both stored and received strings, following the rule for queries in RFC 3454 §7.
 */
final class SaslPrep {

    private static final SASLprep PROFILE = new SASLprep();

    private SaslPrep() {}

    /** Returns the normalized text, or null if it contains prohibited characters or becomes empty. */
    static @Nullable String prepare(String text) {
        try {
            String prepared = PROFILE.prepareQuery(text);
            return prepared.isEmpty() ? null : prepared;
        } catch (IllegalArgumentException | ArrayIndexOutOfBoundsException e) {
            // The library throws the second exception if it removes every character, for example from a soft hyphen.
            return null;
        }
    }

    /** Decodes and normalizes UTF-8 bytes; returns null if either step fails. */
    static @Nullable String prepareUtf8(byte[] bytes) {
        return Utf8Decoder.decode(bytes, 0, bytes.length) instanceof String text ? prepare(text) : null;
    }
}
