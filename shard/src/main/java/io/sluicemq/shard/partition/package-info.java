/** Partitioned virtual hosts: their declarations in the catalog, the drain of a partition, and consistent backups. */
@NullMarked
package io.sluicemq.shard.partition;

import org.jspecify.annotations.NullMarked;
