/** Local transactions: publishes and acknowledgements that commit atomically with one journal record. */
package io.sluicemq.broker.transaction;
