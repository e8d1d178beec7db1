/** A standby at a second site: its process, its copy, its promotion, and the data of a site that it has replaced. */
@NullMarked
package io.sluicemq.standby;

import org.jspecify.annotations.NullMarked;
