/** OpenWire, the protocol of the ActiveMQ Classic clients: connections, producers, consumers and transactions. */
@NullMarked
package io.sluicemq.protocol.openwire;

import org.jspecify.annotations.NullMarked;
