/** Shared test support: manual event loops, a fake connection, log capture, certificates and a history checker. */
package io.sluicemq.testkit;
