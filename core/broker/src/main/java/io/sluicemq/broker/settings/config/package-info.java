/** The immutable settings that the server passes to the engine. */
@NullMarked
package io.sluicemq.broker.settings.config;

import org.jspecify.annotations.NullMarked;
