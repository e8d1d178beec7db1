/** The {@code sluicemq} command started by {@code bin/sluicemq}. */
@NullMarked
package io.sluicemq.dist;

import org.jspecify.annotations.NullMarked;
