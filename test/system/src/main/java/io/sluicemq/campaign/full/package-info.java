/** Full-address campaigns with real clients: limit enforcement, resumption and isolation. */
package io.sluicemq.campaign.full;
