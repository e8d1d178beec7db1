/**
 * Declarative configuration options. Parsing, validation, error messages and the reference documentation derive from
 * one declaration. The package is independent of file formats: a reader fills {@link ConfigValues} according to a
 * {@link ConfigSection}.
 */
@NullMarked
package io.sluicemq.base.option;

import org.jspecify.annotations.NullMarked;
