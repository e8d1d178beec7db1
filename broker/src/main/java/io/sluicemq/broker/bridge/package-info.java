/** A session's side of links to other brokers: watches, link consumers and inbound streams. */
package io.sluicemq.broker.bridge;
