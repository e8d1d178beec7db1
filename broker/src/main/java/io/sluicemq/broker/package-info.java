/** The protocol-independent broker core: routing, flow control, queues, transactions and recovery. */
package io.sluicemq.broker;
