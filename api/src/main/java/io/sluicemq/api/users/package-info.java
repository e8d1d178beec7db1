/** The API for managing users, roles, permissions and per-user limits. */
package io.sluicemq.api.users;
