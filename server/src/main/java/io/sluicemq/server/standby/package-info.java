/** A standby at a second site: the port that serves it, its copy, its promotion, and the history that identifies a source. */
@NullMarked
package io.sluicemq.server.standby;

import org.jspecify.annotations.NullMarked;
