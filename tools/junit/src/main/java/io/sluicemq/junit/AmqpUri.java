package io.sluicemq.junit;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Injects the test broker's URI, such as {@code amqp://127.0.0.1:40123}, into a {@link String} or {@link java.net.URI}
 * parameter. Requires {@link SluiceMQExtension}.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.PARAMETER)
public @interface AmqpUri {}
