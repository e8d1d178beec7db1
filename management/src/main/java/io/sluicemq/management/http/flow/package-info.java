/** HTTP routes that explain flow control: addresses, blocked producers, bridges, the flow map and history. */
package io.sluicemq.management.http.flow;
