/** A sample that passes every rule. */
@NullMarked
package io.sluicemq.architecture.samples.good;

import org.jspecify.annotations.NullMarked;
