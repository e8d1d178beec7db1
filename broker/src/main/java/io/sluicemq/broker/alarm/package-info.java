/** Memory and disk alarms, which block all producers while consumers continue. */
package io.sluicemq.broker.alarm;
