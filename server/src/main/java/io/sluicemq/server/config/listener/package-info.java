/** The configuration of the client listeners, the HTTP listener and their TLS. */
@NullMarked
package io.sluicemq.server.config.listener;

import org.jspecify.annotations.NullMarked;
