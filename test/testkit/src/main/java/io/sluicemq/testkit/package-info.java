/** Shared test support: manually driven event loops, a fake connection, log capture and TLS certificates. */
package io.sluicemq.testkit;
