/** The campaign that searches and moves many dead letters. */
package io.sluicemq.campaign.messages;
