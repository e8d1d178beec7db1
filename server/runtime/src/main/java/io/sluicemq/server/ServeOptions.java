package io.sluicemq.server;

import io.sluicemq.base.ImmutableCopy;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Command-line options of a broker; null where not given. They override the environment, which overrides the file.
 *
 * @param config a YAML file; by default, that of the variable {@value #CONFIG_VARIABLE}
 * @param data the data directory; {@code ./data} if not configured anywhere
 * @param port the port to listen on; 0 picks a free port
 * @param set assignments such as {@code limits.heartbeat=30s}
 * @param environment the process environment (see {@link ConfigOverrideParser})
 */
public record ServeOptions(
        @Nullable Path config, @Nullable Path data, @Nullable String host, @Nullable Integer port,
        @Nullable Integer ioThreads, List<String> set,
        Map<String, String> environment) {

    public static final String CONFIG_VARIABLE = "SLUICEMQ_CONFIG";

    public ServeOptions {
        String configured = environment.getOrDefault(CONFIG_VARIABLE, "");
        config = config == null && !configured.isEmpty() ? Path.of(configured) : config;
        set = List.copyOf(set);
        environment = ImmutableCopy.ofMap(environment);
    }
}
