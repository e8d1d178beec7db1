/**
 * The admin API: queries that collect state from the event loops in bounded batches, and actions (publish, get, browse,
 * move) that run in a short-lived session with the caller's permissions. Start at {@code EngineAdmin}.
 */
@NullMarked
package io.sluicemq.broker.admin;

import org.jspecify.annotations.NullMarked;
