/** The history of blocked producers, which the broker, its links and cluster nodes record and the admin API reports. */
@NullMarked
package io.sluicemq.api.blocking;

import org.jspecify.annotations.NullMarked;
