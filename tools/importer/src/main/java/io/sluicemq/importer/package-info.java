/**
 * Converts the configuration files of other brokers; start at {@link io.sluicemq.importer.ConfigImporter}.
 *
 * <p>Parsers turn each file into a tree of {@code SourceNode}s, which remember whether they were read. One translator per
 * product reads the settings that it knows and fills an {@code ImportedConfig}. Every node that no translator read is
 * reported, so a translator cannot skip a setting silently.
 */
@NullMarked
package io.sluicemq.importer;

import org.jspecify.annotations.NullMarked;
