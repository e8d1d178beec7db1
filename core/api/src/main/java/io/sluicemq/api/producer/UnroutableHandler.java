package io.sluicemq.api.producer;

import io.sluicemq.api.message.Message;

/** Tells a client that a publish has lost its last queue while it was blocked. Called on the client's loop. */
@FunctionalInterface
public interface UnroutableHandler {

    /** The publish is confirmed, like one to a topic without subscribers. */
    UnroutableHandler CONFIRM = _ -> true;

    UnroutableHandler REJECT = _ -> false;

    /** Returns whether the publish is confirmed. Otherwise it is rejected. The message is valid only during the call. */
    boolean onUnroutable(Message message);

    /** Runs the task once the client can be told of a further message, and never if its connection closes first. */
    default void whenReady(Runnable task) {
        task.run();
    }
}
