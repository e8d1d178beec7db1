/** Checks bridges and federations against other broker products. */
@NullMarked
package io.sluicemq.peers;

import org.jspecify.annotations.NullMarked;
