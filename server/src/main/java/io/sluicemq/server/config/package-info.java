/**
 * Broker configuration: the root of the option declarations ({@link io.sluicemq.server.config.ServerConfigKeys}) and
 * the validated result ({@link io.sluicemq.server.config.ServerConfig}). Each subpackage has the keys and the reader of
 * one subject.
 */
@NullMarked
package io.sluicemq.server.config;

import org.jspecify.annotations.NullMarked;
