/** Parses and validates the arguments of a queue declaration. */
@NullMarked
package io.sluicemq.broker.settings.options;

import org.jspecify.annotations.NullMarked;
