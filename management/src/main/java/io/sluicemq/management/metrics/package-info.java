/** Prometheus metrics and health checks. Formatting runs on HTTP server threads, never on an event loop. */
package io.sluicemq.management.metrics;
