/** Registration and detection of protocols. The subpackages hold the components from which protocols are built. */
@NullMarked
package io.sluicemq.protocol.common;

import org.jspecify.annotations.NullMarked;
