/** Queues, exchanges, bindings, topics and connections in the admin API. */
@NullMarked
package io.sluicemq.adminapi.resource;

import org.jspecify.annotations.NullMarked;
