/** The connections between shards. docs/internals/shards.md describes the design. */
@NullMarked
package io.sluicemq.bridge.shard;

import org.jspecify.annotations.NullMarked;
