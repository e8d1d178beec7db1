/**
 * Message bodies and addresses that several protocols encode alike. See docs/protocols/conversion.md for the mapping.
 */
@NullMarked
package io.sluicemq.protocol.common.conversion;

import org.jspecify.annotations.NullMarked;
