package io.sluicemq.api.message;

import io.sluicemq.base.Loop;
import org.jspecify.annotations.Nullable;

/** Capacity charged to an account once for a message, and released when its last queue removes it. */
public interface MessageCapacityCharge {

    /** Called on a queue's event loop when that queue has removed the message. */
    void onRemoved(Loop caller);

    /** Returns the part of this charge that is usage of an account, or null. */
    default @Nullable MessageCapacityCharge usage() {
        return this;
    }
}
