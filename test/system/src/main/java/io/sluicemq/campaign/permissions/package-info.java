/** Random operations by users with random permissions, checked against an independent model of the access rules. */
package io.sluicemq.campaign.permissions;
