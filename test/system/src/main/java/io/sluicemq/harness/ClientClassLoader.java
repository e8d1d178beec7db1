package io.sluicemq.harness;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/** Loads a client whose libraries conflict with the test class path, from {@code target/clients/NAME}. */
public final class ClientClassLoader extends URLClassLoader {
    public ClientClassLoader(String name) {
        this(Path.of("target"), name);
    }

    public ClientClassLoader(Path target, String name) {
        super(name, new URL[0], ClientClassLoader.class.getClassLoader());
        try (Stream<Path> jars = Files.list(target.resolve("clients").resolve(name))) {
            for (Path jar : jars.toList()) {
                addURL(jar.toUri().toURL());
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Prefers the client's own classes. */
    @Override
    protected synchronized Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
        if (findResource(name.replace('.', '/') + ".class") == null) {
            return super.loadClass(name, resolve);
        }
        Class<?> loaded = findLoadedClass(name);
        return loaded == null ? findClass(name) : loaded;
    }
}
