/** Users and their permissions, as given in the configuration file and the users file. */
@NullMarked
package io.sluicemq.metadata.config.user;

import org.jspecify.annotations.NullMarked;
