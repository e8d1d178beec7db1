/** The client commands. They use the broker's network interfaces and do not depend on its internals. */
package io.sluicemq.cli;
