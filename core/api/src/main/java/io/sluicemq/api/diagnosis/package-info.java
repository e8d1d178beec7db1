/** The verdict on the flows of messages: which are unhealthy, why, and what ends each incident. */
@NullMarked
package io.sluicemq.api.diagnosis;

import org.jspecify.annotations.NullMarked;
