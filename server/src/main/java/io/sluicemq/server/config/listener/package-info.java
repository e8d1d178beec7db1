/** The configuration of the client listeners, the HTTP listener and their TLS. */
package io.sluicemq.server.config.listener;
