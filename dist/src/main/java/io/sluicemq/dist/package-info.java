/** The {@code sluicemq} command started by {@code bin/sluicemq}. */
package io.sluicemq.dist;
