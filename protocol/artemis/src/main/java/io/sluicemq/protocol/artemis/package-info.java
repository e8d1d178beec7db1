/** The Core protocol of HornetQ and ActiveMQ Artemis: connections, sessions, producers and consumers. */
@NullMarked
package io.sluicemq.protocol.artemis;

import org.jspecify.annotations.NullMarked;
