/** The copies of virtual hosts that one broker stores, and the operations that move them to another broker. */
@NullMarked
package io.sluicemq.api.placement;

import org.jspecify.annotations.NullMarked;
