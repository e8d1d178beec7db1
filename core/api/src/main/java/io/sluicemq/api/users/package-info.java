/** The API for managing users, roles, permissions and per-user limits. */
@NullMarked
package io.sluicemq.api.users;

import org.jspecify.annotations.NullMarked;
