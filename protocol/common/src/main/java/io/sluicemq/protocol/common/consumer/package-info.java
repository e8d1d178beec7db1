/** Consumer credit, unacknowledged deliveries and their transactions. */
@NullMarked
package io.sluicemq.protocol.common.consumer;

import org.jspecify.annotations.NullMarked;
