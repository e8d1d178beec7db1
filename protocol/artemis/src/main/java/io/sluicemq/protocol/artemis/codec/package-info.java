/** The packet types and primitive encodings of the Core protocol. */
@NullMarked
package io.sluicemq.protocol.artemis.codec;

import org.jspecify.annotations.NullMarked;
