/**
 * The admin API behind the HTTP server and the CLI: {@code BrokerAdmin}, {@code ServerAdmin} and the immutable
 * snapshots they return. No query occupies an event loop for long.
 */
@NullMarked
package io.sluicemq.api.admin;

import org.jspecify.annotations.NullMarked;
