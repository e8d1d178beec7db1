/** User accounts, password hashing, permission patterns, SASL mechanisms and login throttling. */
package io.sluicemq.security;
