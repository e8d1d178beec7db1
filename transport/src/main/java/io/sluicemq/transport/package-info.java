/**
 * TCP and TLS transport: {@link io.sluicemq.transport.NettyLoops event loops} and
 * {@link io.sluicemq.transport.Listener listeners} with protocol detection. The only module that uses Netty channels.
 */
package io.sluicemq.transport;
