/** User accounts, password hashing, permission patterns, SASL mechanisms and login throttling. */
@NullMarked
package io.sluicemq.security;

import org.jspecify.annotations.NullMarked;
