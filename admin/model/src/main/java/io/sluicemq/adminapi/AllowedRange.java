package io.sluicemq.adminapi;

import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;

/** The inclusive bounds of an integer in a request. On a list, {@code min} is the least number of elements. */
@Retention(RetentionPolicy.RUNTIME)
public @interface AllowedRange {

    long min() default 0;

    long max() default Long.MAX_VALUE;
}
