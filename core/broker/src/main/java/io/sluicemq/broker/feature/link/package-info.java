/** A session's side of links to other brokers: watches, link consumers and inbound transfer sequences. */
@NullMarked
package io.sluicemq.broker.feature.link;

import org.jspecify.annotations.NullMarked;
