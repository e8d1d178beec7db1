package io.sluicemq.importer;

import io.sluicemq.base.option.ConfigLocation;
import java.util.Locale;

/**
 * One line of the import report. It never contains a setting's value, which may be a secret.
 *
 * @param setting the setting's path, such as {@code acceptor[artemis]/amqpCredits}; empty for the whole file
 */
public record ImportNote(ConfigLocation location, Kind kind, String setting, String reason) {

    /** The outcome of importing a setting. */
    public enum Kind {
        /** The input is malformed, and no configuration is produced. */
        ERROR,
        /** The setting is not imported, and the broker behaves differently. */
        UNSUPPORTED,
        /** The setting is imported, with a difference. */
        APPROXIMATED,
        /** The setting is not imported, because it tunes or describes a part that SluiceMQ does not have. */
        NOT_NEEDED;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT).replace('_', ' ');
        }
    }

    /** {@code broker.xml:12: unsupported: diverts: …}. */
    @Override
    public String toString() {
        String line = location.source() + (location.line() > 0 ? ":" + location.line() : "") + ": " + kind + ": "
                + (setting.isEmpty() ? "" : setting + ": ") + reason;
        return line.replaceAll("\\p{Cc}+", " ");
    }
}
