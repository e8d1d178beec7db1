/**
 * The protocol-neutral interface between the protocols and the broker. A protocol opens sessions through {@code session},
 * and implements the interfaces of {@code transport}, {@code consumer} and {@code message}. This package holds the errors
 * and completion callbacks that all subpackages share.
 */
@NullMarked
package io.sluicemq.api;

import org.jspecify.annotations.NullMarked;
