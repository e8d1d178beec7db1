/** The requests and responses of the admin API as records, for the server and the command line, and their JSON binding. */
@NullMarked
package io.sluicemq.adminapi;

import org.jspecify.annotations.NullMarked;
