/** Slow consumer detection and policies, tested with real clients. */
package io.sluicemq.interop.slow;
