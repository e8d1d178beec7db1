/** Tests with the legacy Qpid JMS client for AMQP 0-x, over AMQP 0-9-1. */
package io.sluicemq.interop.qpid;
