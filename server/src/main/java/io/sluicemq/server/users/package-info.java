/** User management: the users file, its command-line editor, and the registry of a running broker. */
package io.sluicemq.server.users;
