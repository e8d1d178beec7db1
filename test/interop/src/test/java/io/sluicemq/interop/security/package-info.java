/** Authentication, permissions and user limits, tested with real clients over each protocol. */
package io.sluicemq.interop.security;
