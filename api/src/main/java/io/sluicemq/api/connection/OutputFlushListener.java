package io.sluicemq.api.connection;

/** Notified when its bytes in a connection's output buffer have been written to the socket. */
public interface OutputFlushListener {

    void onOutputFlushed();
}
