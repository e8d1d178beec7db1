package io.sluicemq.peers;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** A broker that the campaigns install from conda-forge. */
enum CondaPackage {

    RABBITMQ("rabbitmq-4.2", "rabbitmq-server=4.2"),
    MOSQUITTO("mosquitto-2.0", "mosquitto=2.0.20");

    private final String directory;
    private final String specification;

    CondaPackage(String directory, String specification) {
        this.directory = directory;
        this.specification = specification;
    }

    Path defaultPrefix() {
        return Path.of(System.getProperty("user.home"), ".cache", "sluicemq-peers", directory);
    }

    /** Creates the environment unless it exists. Prints the reason and returns false if that fails. */
    boolean install(Path prefix) throws InterruptedException {
        try {
            return Files.exists(prefix) || new ProcessBuilder("micromamba", "create", "-y", "-q", "-p",
                    prefix.toString(), "-c", "conda-forge", specification).inheritIO().start().waitFor() == 0;
        } catch (IOException e) {
            System.err.println("Missing prerequisite: micromamba, or " + specification + " in " + prefix);
            return false;
        }
    }
}
