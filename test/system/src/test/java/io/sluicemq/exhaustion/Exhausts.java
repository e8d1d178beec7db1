package io.sluicemq.exhaustion;

import io.sluicemq.base.resource.Resource;
import java.lang.annotation.ElementType;
import java.lang.annotation.Repeatable;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/** Marks a test of this package that exhausts a resource of an {@link ExhaustedBroker}. */
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
@Repeatable(Exhausts.Several.class)
public @interface Exhausts {

    Resource resource();

    By[] by();

    enum By {
        ONE_LARGE_HOLDER,
        /** Many queues, sessions or connections of one user or source address. */
        MANY_SMALL_HOLDERS
    }

    @Retention(RetentionPolicy.RUNTIME)
    @Target(ElementType.METHOD)
    @interface Several {

        Exhausts[] value();
    }
}
