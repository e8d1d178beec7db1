package io.sluicemq.interop.lab;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Marks a test whose expectation differs from RabbitMQ 3.10. {@link InteropExtension} skips it when running against
 * RabbitMQ, unless {@code -Dinterop.beyond=true} is set.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.TYPE})
public @interface DisabledOnRabbitMq {
    /** RabbitMQ's behaviour. */
    String value();
}
