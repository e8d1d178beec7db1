/** Durability tests that kill and restart real broker processes. */
package io.sluicemq.crash;
