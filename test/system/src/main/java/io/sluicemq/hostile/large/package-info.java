/** The large-messages campaign: small-message throughput during large transfers on a small heap. */
package io.sluicemq.hostile.large;
