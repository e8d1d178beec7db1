/**
 * Releases publisher confirms and other responses once their work is durable. Each is an
 * {@link io.sluicemq.api.Completion} with one pending step per target queue and one for the journal.
 * {@code DurabilityWaitQueue} completes the journal step after the sync; a {@code CompletionParticipant} can add steps.
 */
package io.sluicemq.broker.confirm;
