/** Shards: brokers or clusters that share their definitions and exchange messages on demand. */
@NullMarked
package io.sluicemq.api.shard;

import org.jspecify.annotations.NullMarked;
