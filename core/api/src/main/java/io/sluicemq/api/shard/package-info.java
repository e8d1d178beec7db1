/** Shards: brokers or clusters that share one catalog and divide the virtual hosts among them. */
@NullMarked
package io.sluicemq.api.shard;

import org.jspecify.annotations.NullMarked;
