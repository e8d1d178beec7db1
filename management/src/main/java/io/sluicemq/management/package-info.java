/** The admin socket and its client: local administration without HTTP or a password. */
package io.sluicemq.management;
