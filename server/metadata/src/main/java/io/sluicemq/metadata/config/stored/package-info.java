/** The settings that are changed at run time, stored in the data directory and replicated in a cluster. */
@NullMarked
package io.sluicemq.metadata.config.stored;

import org.jspecify.annotations.NullMarked;
