/** The features that depend on the core. Only the engine imports them. */
@NullMarked
package io.sluicemq.broker.feature;

import org.jspecify.annotations.NullMarked;
