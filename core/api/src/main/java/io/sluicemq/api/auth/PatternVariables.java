package io.sluicemq.api.auth;

/**
 * The values of {@code {user}}, {@code {client-id}} and {@code {vhost}} in permission patterns.
 *
 * @param clientId empty if the connection has none
 */
public record PatternVariables(String user, String clientId, String virtualHost) {}
