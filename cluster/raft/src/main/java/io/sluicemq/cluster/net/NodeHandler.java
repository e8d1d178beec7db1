package io.sluicemq.cluster.net;

import java.io.Closeable;
import java.io.IOException;

/** Serves the requests of one connection, in order, on a thread that is never interrupted. */
public interface NodeHandler extends Closeable {
    /** Returns the response. May block. The message of an exception is sent to the caller. */
    byte[] handle(NodeRequest type, byte[] payload) throws IOException;

    /** Releases the resources of the connection. */
    @Override
    default void close() throws IOException {}
}
