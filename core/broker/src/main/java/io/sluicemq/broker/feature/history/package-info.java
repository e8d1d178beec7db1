/**
 * Records and reads message histories. Each history is a stream of messages, which shares their journal records with
 * their queues, and a stream of event blocks. Start at {@link io.sluicemq.broker.feature.history.HistoryStreams}.
 */
@NullMarked
package io.sluicemq.broker.feature.history;

import org.jspecify.annotations.NullMarked;
