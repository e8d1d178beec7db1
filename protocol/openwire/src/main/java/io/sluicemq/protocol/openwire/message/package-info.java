/** The stored form of OpenWire messages, and their conversion to and from other protocols. */
@NullMarked
package io.sluicemq.protocol.openwire.message;

import org.jspecify.annotations.NullMarked;
