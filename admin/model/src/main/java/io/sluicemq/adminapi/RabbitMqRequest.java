package io.sluicemq.adminapi;

import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;

/** Marks a request to which RabbitMQ's tools add fields that have no effect; {@link RequestBinder} lists them. */
@Retention(RetentionPolicy.RUNTIME)
public @interface RabbitMqRequest {}
