/** AMQP 0-10 connections and sessions. See docs/internals/amqp-0-10.md. */
@NullMarked
package io.sluicemq.protocol.amqp010;

import org.jspecify.annotations.NullMarked;
