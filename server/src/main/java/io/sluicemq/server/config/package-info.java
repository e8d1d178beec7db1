/**
 * Broker configuration: the option declarations ({@link io.sluicemq.server.config.ServerConfigKeys}), the YAML reader, and
 * the validated result ({@link io.sluicemq.server.config.ServerConfig}).
 */
package io.sluicemq.server.config;
