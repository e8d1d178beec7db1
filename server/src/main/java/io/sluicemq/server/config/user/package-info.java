/** Users and their permissions, as given in the configuration file and the users file. */
package io.sluicemq.server.config.user;
