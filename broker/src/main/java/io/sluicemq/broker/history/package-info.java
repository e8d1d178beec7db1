/** The last hour of message rates and queue depths, which each loop keeps within a memory limit. */
package io.sluicemq.broker.history;
