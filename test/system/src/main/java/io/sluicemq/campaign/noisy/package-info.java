/**
 * The noisy-neighbour campaign: real clients overload a broker process while bystanders measure their own latency. To
 * add a protocol, implement {@code ProtocolDriver} and add a constant to {@code ClientProtocol}.
 */
package io.sluicemq.campaign.noisy;
