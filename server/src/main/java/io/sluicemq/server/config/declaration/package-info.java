/** The queues, exchanges, bindings and policies that the configuration declares. */
package io.sluicemq.server.config.declaration;
