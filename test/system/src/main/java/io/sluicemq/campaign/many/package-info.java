/** The campaign that lists many queues under load. */
package io.sluicemq.campaign.many;
