/** Messages, their formats and the protocol-neutral form through which they are converted. */
@NullMarked
package io.sluicemq.api.message;

import org.jspecify.annotations.NullMarked;
