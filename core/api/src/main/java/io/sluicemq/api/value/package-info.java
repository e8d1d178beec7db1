/**
 * Wire types that have no Java equivalent. They preserve a value's type from the client through the broker and the
 * journal and back. All are immutable and compared by content.
 */
@NullMarked
package io.sluicemq.api.value;

import org.jspecify.annotations.NullMarked;
