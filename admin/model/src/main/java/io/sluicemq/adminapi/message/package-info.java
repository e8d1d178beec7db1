/** Messages, and the operations on them, in the admin API. */
@NullMarked
package io.sluicemq.adminapi.message;

import org.jspecify.annotations.NullMarked;
