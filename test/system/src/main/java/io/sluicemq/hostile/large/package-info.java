/** The large-messages campaign: streams that exceed the heap, and small-message throughput during large transfers. */
package io.sluicemq.hostile.large;
