package io.sluicemq.broker.alarm;

/**
 * A memory or disk alarm, which blocks all producers.
 *
 * @param reason the text sent to clients
 * @param sinceMillis how long the alarm has been active
 */
public record ResourceAlarm(String reason, long sinceMillis) {}
