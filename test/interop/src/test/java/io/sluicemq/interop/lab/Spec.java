package io.sluicemq.interop.lab;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Declares a test's coverage for the specification report. A value is a method with optional detail
 * ({@code 0-9-1 class.method detail}), a section ({@code 0-9-1 §4.2.7}, {@code 1.0 §2.6.7}) or an extension
 * ({@code RabbitMQ name}).
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.TYPE})
public @interface Spec {
    String[] value();
}
