/** The clients of {@code sluicemq demo}. */
@NullMarked
package io.sluicemq.cli.demo;

import org.jspecify.annotations.NullMarked;
