/** The campaign that compares the slow-consumer policies. */
package io.sluicemq.campaign.slow;
