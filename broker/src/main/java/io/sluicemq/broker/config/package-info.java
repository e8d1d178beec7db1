/** The immutable settings that the server passes to the engine. */
package io.sluicemq.broker.config;
