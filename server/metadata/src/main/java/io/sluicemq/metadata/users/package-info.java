/** User management: the users file, its command-line editor, and the registry of a running broker. */
@NullMarked
package io.sluicemq.metadata.users;

import org.jspecify.annotations.NullMarked;
