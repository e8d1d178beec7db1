/**
 * Assembles the broker. {@link io.sluicemq.server.InternalBroker} runs it in this JVM, and
 * {@link io.sluicemq.server.StandaloneServer} from the command line. This package is internal; the embedding API is in
 * the package {@code embedded}.
 */
@NullMarked
package io.sluicemq.server;

import org.jspecify.annotations.NullMarked;
