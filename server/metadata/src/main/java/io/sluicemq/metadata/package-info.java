/**
 * The configuration, the users and the run-time settings of a broker, as one immutable
 * {@link io.sluicemq.metadata.Metadata}. {@link io.sluicemq.metadata.MetadataService} commits each change to a
 * {@link io.sluicemq.metadata.MetadataStore}, and {@link io.sluicemq.metadata.MetadataReconciler} puts it into effect. No class
 * of this package knows whether the broker is a single one, a cluster or a shard.
 */
@NullMarked
package io.sluicemq.metadata;

import org.jspecify.annotations.NullMarked;
