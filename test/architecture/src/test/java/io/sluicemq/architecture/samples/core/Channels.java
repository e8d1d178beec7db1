package io.sluicemq.architecture.samples.core;

import io.netty.channel.Channel;

/** Uses a Netty channel. */
record Channels(Channel channel) {}
