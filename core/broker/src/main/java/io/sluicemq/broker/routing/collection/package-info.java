/** Immutable collections that share structure between versions, and stay fast if the hash codes of their keys collide. */
@NullMarked
package io.sluicemq.broker.routing.collection;

import org.jspecify.annotations.NullMarked;
