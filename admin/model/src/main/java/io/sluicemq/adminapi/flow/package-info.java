/** Blocked producers, links, events and traffic in the admin API. */
@NullMarked
package io.sluicemq.adminapi.flow;

import org.jspecify.annotations.NullMarked;
