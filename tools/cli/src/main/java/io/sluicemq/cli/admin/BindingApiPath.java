package io.sluicemq.cli.admin;

import io.sluicemq.cli.http.HttpApiClient;

/** Builds the HTTP API path of the bindings between an exchange and a destination. */
final class BindingApiPath {

    private BindingApiPath() {}

    static String path(HttpApiClient api, String source, String destination, boolean toExchange) {
        return HttpApiClient.path(
                "bindings", api.virtualHost(), "e", source.isEmpty() ? "amq.default" : source, toExchange ? "e" : "q",
                destination);
    }
}
