/** JMS message selectors (Jakarta Messaging §3.8), compiled once and evaluated on any event loop. */
package io.sluicemq.selector;
