/** The Core protocol of HornetQ and ActiveMQ Artemis: connections, sessions, producers and consumers. */
@NullMarked
package io.sluicemq.protocol.core;

import org.jspecify.annotations.NullMarked;
