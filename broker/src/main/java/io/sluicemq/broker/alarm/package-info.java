/** Memory and disk alarms, which block producers while consumers continue. */
package io.sluicemq.broker.alarm;
