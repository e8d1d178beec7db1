/** Snapshots of the broker that concurrent requests share. */
package io.sluicemq.management.http.snapshot;
