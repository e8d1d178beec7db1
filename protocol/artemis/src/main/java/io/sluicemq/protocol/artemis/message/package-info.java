/** The stored form of Core messages, their two wire forms, and their conversion. */
@NullMarked
package io.sluicemq.protocol.artemis.message;

import org.jspecify.annotations.NullMarked;
