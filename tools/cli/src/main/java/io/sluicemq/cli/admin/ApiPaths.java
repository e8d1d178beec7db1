package io.sluicemq.cli.admin;

import io.sluicemq.cli.http.HttpApiClient;

/** Builds the HTTP API paths of exchanges and bindings. */
final class ApiPaths {

    private ApiPaths() {}

    /** The default exchange's empty name cannot be a path segment. */
    static String exchangeName(String name) {
        return name.isEmpty() ? "amq.default" : name;
    }

    /** Returns the path of the bindings between an exchange and a destination. */
    static String bindings(HttpApiClient api, String source, String destination, boolean toExchange) {
        return api.pathInHost("bindings", "e", exchangeName(source), toExchange ? "e" : "q", destination);
    }
}
