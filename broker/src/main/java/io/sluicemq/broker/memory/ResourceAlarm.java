package io.sluicemq.broker.memory;

/**
 * A memory alarm, a disk alarm, or both.
 *
 * @param reason the text sent to clients
 * @param sinceMillis how long the alarm has been active
 * @param blocked a noun phrase for the producers that the alarm blocks
 */
public record ResourceAlarm(String reason, long sinceMillis, String blocked, boolean memory, boolean disk) {}
