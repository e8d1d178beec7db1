/**
 * Declarative configuration options. Parsing, validation, error messages and the reference documentation derive from
 * one declaration. The package is independent of file formats: a reader fills {@link Settings} according to a
 * {@link Section}.
 */
package io.sluicemq.base.option;
