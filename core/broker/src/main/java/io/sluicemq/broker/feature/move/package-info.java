/** Exports and imports a virtual host as its part of a checkpoint and the journal records that it refers to. */
@NullMarked
package io.sluicemq.broker.feature.move;

import org.jspecify.annotations.NullMarked;
