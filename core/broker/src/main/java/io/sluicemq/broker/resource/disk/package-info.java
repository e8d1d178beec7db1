/**
 * Divides the journal's disk space and its reserve among virtual hosts, users, queues and connections.
 * {@link io.sluicemq.broker.resource.disk.DiskShareMonitor} samples their usage and marks those that must not grow.
 */
@NullMarked
package io.sluicemq.broker.resource.disk;

import org.jspecify.annotations.NullMarked;
