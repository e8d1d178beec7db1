package io.sluicemq.base.option;

import io.sluicemq.base.LogEvent;
import java.util.Collection;
import java.util.Map;
import org.slf4j.LoggerFactory;

/** Former names of configuration keys, commands and options. Each is accepted wherever its replacement is valid. */
public final class DeprecatedNames {

    /** The current name by deprecated name. */
    public static final Map<String, String> REPLACEMENTS = Map.ofEntries(
            Map.entry("loops", "io-threads"),
            Map.entry("longest-rest", "max-read-delay"),
            Map.entry("free-space-floor", "disk-free-limit"),
            Map.entry("request-time-limit", "request-timeout"),
            Map.entry("metrics-queues", "metrics-max-queues"),
            Map.entry("metrics-addresses", "metrics-max-addresses"),
            Map.entry("handshake-time-limit", "handshake-timeout"),
            Map.entry("login-failures", "max-login-failures"),
            Map.entry("window", "producer-window-size"),
            Map.entry("window-messages", "producer-window-messages"),
            Map.entry("max-kept-links", "max-suspended-links"),
            Map.entry("max-messages", "max-size-messages"),
            Map.entry("low-water", "resume-threshold"),
            Map.entry("hold-limit", "block-timeout"),
            Map.entry("consumer", "slow-consumer"),
            Map.entry("cut", "disconnect-scope"),
            // Commands and options
            Map.entry("log", "journal"),
            Map.entry("prepare", "aot-cache"),
            Map.entry("addresses", "get addresses"),
            Map.entry("--loops", "--io-threads"),
            Map.entry("--max-kept-links", "--max-suspended-links"),
            Map.entry("--virtual-host", "--vhost"));

    private DeprecatedNames() {}

    /** Returns the replacement of {@code name} if its first word is among {@code valid}, otherwise the name itself. */
    public static String resolve(String name, Collection<String> valid) {
        String current = REPLACEMENTS.get(name);
        return current != null && !valid.contains(name) && valid.contains(current.split(" ", -1)[0]) ? current : name;
    }

    /** Like {@link #resolve}, and logs a warning if the key is deprecated. */
    public static String resolveKey(String key, Collection<String> valid, ConfigLocation location) {
        String current = resolve(key, valid);
        if (!current.equals(key)) {
            // No static logger: commands that only resolve names should not pay for initializing logging.
            LogEvent.DEPRECATED_KEY.log(LoggerFactory.getLogger(DeprecatedNames.class),
                    "Deprecated configuration key '{}' in {}; use '{}'", key, location, current);
        }
        return current;
    }
}
