package io.sluicemq.api.topology;

/**
 * A producer's destination, which follows changes to the topology. While there are none, its methods neither allocate
 * nor look anything up. Owned by the session's loop.
 */
public interface Route {

    /** Returns where to publish the next message. */
    PublishDestination current();

    /** Returns false if {@link AddressOperations#openRoute} must first create the destination or find it again. */
    boolean isValid();
}
