/** Snapshots of the broker that concurrent requests share. */
@NullMarked
package io.sluicemq.management.http.snapshot;

import org.jspecify.annotations.NullMarked;
