package io.sluicemq.api.connection;

import io.sluicemq.api.Wire;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayList;
import java.util.List;

/**
 * Notifies each writer once when its output has been flushed and the socket is writable. Consumers reopen their byte
 * windows only then, which bounds the output buffer. Owned by the connection's event loop.
 */
@LoopOwned
public final class WindowReturns {

    private final Wire wire;
    private List<WindowOwner> owing = new ArrayList<>(0);
    private List<WindowOwner> spare = new ArrayList<>(0);

    public WindowReturns(Wire wire) {
        this.wire = wire;
    }

    /** Registers a listener on its first write since it was last notified. */
    public void owe(WindowOwner owner) {
        owing.add(owner);
    }

    /** Call after a flush and when the socket becomes writable. */
    public void giveBack() {
        if (owing.isEmpty() || !wire.isWritable()) {
            return;
        }
        List<WindowOwner> due = owing;
        owing = spare;
        for (int i = 0; i < due.size(); i++) {
            due.get(i).giveBack();
        }
        due.clear();
        spare = due;
    }
}
