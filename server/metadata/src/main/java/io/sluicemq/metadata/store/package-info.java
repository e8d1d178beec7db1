/** The stores of the metadata: files, the replicated documents of a cluster, and the catalog of shards on either. */
@NullMarked
package io.sluicemq.metadata.store;

import org.jspecify.annotations.NullMarked;
