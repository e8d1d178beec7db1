/** HTTP routes for queues, exchanges, bindings, messages, connections and XA branches. */
package io.sluicemq.management.http.resource;
