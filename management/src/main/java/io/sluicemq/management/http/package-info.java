/**
 * The HTTP management API: server, route table and handlers. It accesses the broker only through
 * {@link io.sluicemq.api.operate.Operations} and {@link io.sluicemq.api.operate.ServerOperations}.
 */
package io.sluicemq.management.http;
