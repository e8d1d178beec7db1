package io.sluicemq.api.connection;

import io.sluicemq.api.TransportConnection;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayList;
import java.util.List;

/**
 * Notifies each writer once when its output has been flushed and the socket is writable. Consumers reopen their byte
 * windows only then, which bounds the output buffer. Owned by the connection's event loop.
 */
@LoopOwned
public final class OutputFlushNotifier {

    private final TransportConnection transport;
    private List<OutputFlushListener> listeners = new ArrayList<>(0);
    private List<OutputFlushListener> spare = new ArrayList<>(0);

    public OutputFlushNotifier(TransportConnection transport) {
        this.transport = transport;
    }

    /** Registers a listener on its first write since it was last notified. */
    public void register(OutputFlushListener listener) {
        listeners.add(listener);
    }

    /** Call after a flush and when the socket becomes writable. */
    public void notifyFlushed() {
        if (listeners.isEmpty() || !transport.isWritable()) {
            return;
        }
        List<OutputFlushListener> due = listeners;
        listeners = spare;
        for (int i = 0; i < due.size(); i++) {
            due.get(i).onOutputFlushed();
        }
        due.clear();
        spare = due;
    }
}
