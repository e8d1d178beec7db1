/** OpenWire's loose encoding, without the value cache and stack traces. It has no state and never loads a class. */
@NullMarked
package io.sluicemq.protocol.openwire.codec;

import org.jspecify.annotations.NullMarked;
