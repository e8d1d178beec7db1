/** Indexes selectors by their equalities, and divides their evaluation into slices. */
@NullMarked
package io.sluicemq.broker.routing.matching;

import org.jspecify.annotations.NullMarked;
