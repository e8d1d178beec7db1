/** The client commands. They use the broker's network interfaces and do not depend on its internals. */
@NullMarked
package io.sluicemq.cli;

import org.jspecify.annotations.NullMarked;
