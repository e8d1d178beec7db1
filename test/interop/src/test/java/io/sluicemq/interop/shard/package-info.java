/** Tests of shards with real clients. */
@NullMarked
package io.sluicemq.interop.shard;

import org.jspecify.annotations.NullMarked;
