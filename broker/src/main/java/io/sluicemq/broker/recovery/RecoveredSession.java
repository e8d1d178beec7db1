package io.sluicemq.broker.recovery;

import io.sluicemq.broker.journal.SessionRecord;
import java.util.Map;

/** A resumable session and its named values, as the journal has them. */
public record RecoveredSession(SessionRecord.State state, Map<String, Long> values) {}
