package io.sluicemq.protocol.amqp091.codec;

/** A method sent by a client, other than the four with dedicated {@link FrameHandler} callbacks. */
public sealed interface ClientMethod permits ConnectionMethod, ChannelMethod {

    /** Returns the {@link MethodId} constant, which a close reports as the failed method. */
    int id();
}
