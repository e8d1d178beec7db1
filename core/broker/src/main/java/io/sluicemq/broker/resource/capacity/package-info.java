/** Flow control: capacity accounting, and the gates at which blocked producers wait. */
@NullMarked
package io.sluicemq.broker.resource.capacity;

import org.jspecify.annotations.NullMarked;
