/** The configuration of the client listeners, the HTTP listener and their TLS. */
@NullMarked
package io.sluicemq.metadata.config.listener;

import org.jspecify.annotations.NullMarked;
