/**
 * The broker's journal records and the per-loop writer that appends them. Each codec
 * documents its little-endian layout, and tests pin the encoded bytes.
 */
package io.sluicemq.broker.journal;
