package io.sluicemq.dist;

import io.sluicemq.server.ServeOptions;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Option;

/** The configuration options shared by {@code serve} and {@code config}. */
final class ConfigOptionsMixin {

    @Option(names = "--config", paramLabel = "FILE", description = "YAML configuration file (default: none).")
    private Path config;

    @Option(names = "--data", paramLabel = "DIR", description = "Data directory, created if missing (default: data).")
    private Path data;

    @Option(names = "--host", paramLabel = "HOST", description = "Address to listen on (default: 127.0.0.1).")
    private String host;

    @Option(names = "--port", paramLabel = "PORT",
            description = "Port to listen on; 0 picks a free port (default: 5672).")
    private Integer port;

    @Option(names = "--io-threads", paramLabel = "N", description = "Event loop threads (default: one per processor).")
    private Integer ioThreads;

    @Option(names = "--set", paramLabel = "KEY=VALUE",
            description = "Override a configuration key, such as limits.heartbeat=30s; repeatable.")
    private List<String> set = new ArrayList<>();

    ServeOptions options() {
        return new ServeOptions(config, data, host, port, ioThreads, set, System.getenv());
    }
}
