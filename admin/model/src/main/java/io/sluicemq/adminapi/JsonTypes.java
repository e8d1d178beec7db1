package io.sluicemq.adminapi;

import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;

/** The JSON types, such as {@code string} and {@code array}, of a field that accepts several. Its handler checks the value. */
@Retention(RetentionPolicy.RUNTIME)
public @interface JsonTypes {

    String[] value();
}
