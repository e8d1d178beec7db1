/** The YAML, JSON and JSON Schema forms of a configuration, independent of its keys. */
@NullMarked
package io.sluicemq.metadata.config.format;

import org.jspecify.annotations.NullMarked;
