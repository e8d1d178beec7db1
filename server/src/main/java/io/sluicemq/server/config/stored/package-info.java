/** The settings that are changed at run time, stored in the data directory and replicated in a cluster. */
package io.sluicemq.server.config.stored;
