/**
 * Starts the brokers and clients of all tests and campaigns that need a complete broker.
 *
 * <p>{@link io.sluicemq.harness.BrokerUnderTest} is the handle of a broker in any form. The real clients are in
 * {@link io.sluicemq.harness.RealClients} and {@link io.sluicemq.harness.JmsLibrary}. The raw clients send single frames,
 * valid or not.
 */
package io.sluicemq.harness;
