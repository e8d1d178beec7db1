/** Interoperability tests with AMQP 1.0 clients. */
package io.sluicemq.interop.amqp10;
