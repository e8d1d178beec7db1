/** Consumers and the deliveries that they settle. */
@NullMarked
package io.sluicemq.api.consumer;

import org.jspecify.annotations.NullMarked;
