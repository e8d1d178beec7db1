/** Bridges and federations between embedded brokers, observed through real clients. */
package io.sluicemq.interop.link;
