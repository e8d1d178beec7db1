/** Producer credit and the assembly of large incoming messages. */
@NullMarked
package io.sluicemq.protocol.common.producer;

import org.jspecify.annotations.NullMarked;
