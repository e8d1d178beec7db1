/** The YAML, JSON and JSON Schema forms of a configuration, independent of its keys. */
package io.sluicemq.server.config.format;
