/** XA transactions: the branches of each virtual host, and two-phase commit across sessions and queues. */
package io.sluicemq.broker.xa;
