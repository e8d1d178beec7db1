/**
 * TCP and TLS transport: {@link io.sluicemq.transport.NettyLoopGroup event loops} and
 * {@link io.sluicemq.transport.TcpListener listeners} with protocol detection. The only module that uses Netty channels.
 */
@NullMarked
package io.sluicemq.transport;

import org.jspecify.annotations.NullMarked;
