/**
 * Assembles the broker. {@link io.sluicemq.server.InternalBroker} is the embedding API; {@link io.sluicemq.server.StandaloneServer} runs
 * a broker from the command line.
 */
@NullMarked
package io.sluicemq.server;

import org.jspecify.annotations.NullMarked;
