/** Topics, subscriptions and auto-created queues, built from exchanges, queues and bindings. */
package io.sluicemq.broker.address;
