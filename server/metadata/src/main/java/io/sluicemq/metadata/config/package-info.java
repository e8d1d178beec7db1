/**
 * Broker configuration: the root of the option declarations ({@link io.sluicemq.metadata.config.ServerConfigKeys}) and
 * the validated result ({@link io.sluicemq.metadata.config.ServerConfig}). Each subpackage has the keys and the reader of
 * one subject.
 */
@NullMarked
package io.sluicemq.metadata.config;

import org.jspecify.annotations.NullMarked;
