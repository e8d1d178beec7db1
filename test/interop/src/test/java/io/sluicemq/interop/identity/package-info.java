/** Logins at identity providers, with an OpenID Connect issuer and an LDAP directory in the test's process. */
package io.sluicemq.interop.identity;
