/** The identity providers: OAuth 2 with OpenID Connect discovery, and LDAP. */
@NullMarked
package io.sluicemq.security.external;

import org.jspecify.annotations.NullMarked;
