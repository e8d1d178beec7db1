/** Regression tests derived from public bug reports against other brokers. */
package io.sluicemq.interop.reported;
