/**
 * The exhaustible resources of the broker, and how clients share them. {@link io.sluicemq.base.resource.Resource} lists
 * them, {@link io.sluicemq.base.resource.SharingRule} divides each among its holders, and a
 * {@link io.sluicemq.base.resource.ResourceLedger} applies that rule.
 */
@NullMarked
package io.sluicemq.base.resource;

import org.jspecify.annotations.NullMarked;
