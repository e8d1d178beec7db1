/** HTTP routes for queues, exchanges, bindings, messages, connections and XA branches. */
@NullMarked
package io.sluicemq.management.http.resource;

import org.jspecify.annotations.NullMarked;
