/** HTTP routes for the broker as a whole: nodes, virtual hosts, users, policies, limits and definitions. */
package io.sluicemq.management.http.administration;
