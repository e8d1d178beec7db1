package io.sluicemq.base;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Marks a class whose instances are each confined to one {@link Loop}. Such a class uses no locks or volatile fields
 * and asserts ownership at its entry points. Other loops reach it through {@link Loop#send}.
 */
@Documented
@Retention(RetentionPolicy.CLASS)
@Target(ElementType.TYPE)
public @interface LoopOwned {}
