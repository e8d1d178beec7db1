/** Authentication, and the permissions and quotas of an authenticated user. */
@NullMarked
package io.sluicemq.api.auth;

import org.jspecify.annotations.NullMarked;
