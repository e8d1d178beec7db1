/**
 * The broker's journal records and the per-loop writer that appends them. Each codec
 * documents its little-endian layout, and tests pin the encoded bytes.
 * {@code DurabilityWaitQueue} releases confirms and other responses once their records are synced.
 */
@NullMarked
package io.sluicemq.broker.journal;

import org.jspecify.annotations.NullMarked;
