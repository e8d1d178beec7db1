package io.sluicemq.adminapi;

import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;

/** The values that a string in a request, or each string of a list, may have. */
@Retention(RetentionPolicy.RUNTIME)
public @interface AllowedValues {

    String[] value();
}
