/** The admin socket: local administration without HTTP or a password. */
@NullMarked
package io.sluicemq.management;

import org.jspecify.annotations.NullMarked;
