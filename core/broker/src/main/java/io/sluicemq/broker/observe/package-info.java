/** Counters, events and traffic samples, which report what the broker does and decide nothing. */
@NullMarked
package io.sluicemq.broker.observe;

import org.jspecify.annotations.NullMarked;
