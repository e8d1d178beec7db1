package io.sluicemq.harness;

import java.util.ArrayDeque;
import java.util.Deque;

/** Closes the clients and brokers of a test in reverse order, even if one of them fails. Not thread-safe. */
public final class ResourceStack implements AutoCloseable {

    private final Deque<AutoCloseable> resources = new ArrayDeque<>();

    public <T extends AutoCloseable> T push(T resource) {
        resources.push(resource);
        return resource;
    }

    @Override
    public void close() {
        if (resources.isEmpty()) {
            return;
        }
        try {
            resources.pop().close();
        } catch (Exception e) {
            throw new IllegalStateException("a resource of the test did not close", e);
        } finally {
            close();
        }
    }
}
