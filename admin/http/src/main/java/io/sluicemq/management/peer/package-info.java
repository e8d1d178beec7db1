/** Serves the management messages of Artemis and ActiveMQ with the admin API. */
@NullMarked
package io.sluicemq.management.peer;

import org.jspecify.annotations.NullMarked;
