/**
 * The HTTP management API: server, route table and handlers. It accesses the broker only through
 * {@link io.sluicemq.api.admin.BrokerAdmin} and {@link io.sluicemq.api.admin.ServerAdmin}.
 */
package io.sluicemq.management.http;
