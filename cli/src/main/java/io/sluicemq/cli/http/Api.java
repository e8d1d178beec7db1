package io.sluicemq.cli.http;

import io.sluicemq.cli.text.Structured;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.HttpTimeoutException;
import java.nio.channels.UnresolvedAddressException;
import java.nio.charset.StandardCharsets;
import java.security.cert.CertPathBuilderException;
import java.security.cert.CertPathValidatorException;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import javax.net.ssl.SSLException;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;

/**
 * A blocking client for the HTTP API. Requests throw {@link ApiRefused} on an error response and {@link ApiUnreachable}
 * on an I/O failure. Not thread-safe.
 */
public final class Api implements AutoCloseable {

    private static final Duration CONNECT_LIMIT = Duration.ofSeconds(5);
    /** Longer than the broker's own response timeout. */
    private static final Duration ANSWER_LIMIT = Duration.ofSeconds(75);
    private static final int CREATED = 201;

    private static final int PAGE = 500;

    private final Access access;
    private final String authorization;
    private final HttpClient client;

    public Api(Access access) {
        this.access = access;
        HttpClient.Builder made = HttpClient.newBuilder()
                .version(HttpClient.Version.HTTP_1_1)
                .followRedirects(HttpClient.Redirect.NEVER) // a redirect could leak the password
                .connectTimeout(CONNECT_LIMIT);
        this.client = (access.trust() == null ? made : made.sslContext(access.trust())).build();
        this.authorization = "Basic " + Base64.getEncoder().encodeToString(
                (access.user() + ":" + access.password()).getBytes(StandardCharsets.UTF_8));
    }

    public Access access() {
        return access;
    }

    public String virtualHost() {
        return access.virtualHost();
    }

    /** Builds a path under {@code /api}, percent-encoding each segment. */
    public static String path(String... names) {
        StringBuilder path = new StringBuilder("/api");
        for (String name : names) {
            path.append('/').append(encoded(name));
        }
        return path.toString();
    }

    private static String encoded(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8).replace("+", "%20");
    }

    public JsonNode get(String path) {
        return get(path, Map.of());
    }

    public JsonNode get(String path, Map<String, String> query) {
        return send("GET", path + query(query), null, Map.of());
    }

    /** Returns the JSON body of a health check with status 200 or 503; otherwise empty. */
    public Optional<JsonNode> state(String path) {
        HttpResponse<byte[]> response = exchange(request("GET", path, null, Map.of()));
        try {
            return response.statusCode() == 200 || response.statusCode() == 503
                    ? Optional.of(Structured.read(response.body()))
                    : Optional.empty();
        } catch (JacksonException e) {
            return Optional.empty();
        }
    }

    public JsonNode put(String path, JsonNode body) {
        return send("PUT", path, body, Map.of());
    }

    /** Sends a PUT and returns whether it created the resource. */
    public boolean make(String path, JsonNode body) {
        HttpResponse<byte[]> response = exchange(request("PUT", path, body, Map.of()));
        answer(response);
        return response.statusCode() == CREATED;
    }

    public JsonNode post(String path, JsonNode body) {
        return send("POST", path, body, Map.of());
    }

    public JsonNode delete(String path, Map<String, String> query, Map<String, String> headers) {
        return send("DELETE", path + query(query), null, headers);
    }

    private static String query(Map<String, String> query) {
        StringBuilder text = new StringBuilder();
        query.forEach((name, value) -> text.append(text.isEmpty() ? '?' : '&').append(encoded(name)).append('=')
                .append(encoded(value)));
        return text.toString();
    }

    /** Fetches up to {@code max} items of a paginated list. */
    public Listed list(String path, Map<String, String> query, long most) {
        List<JsonNode> found = new ArrayList<>();
        long filtered = 0;
        for (long page = 1, pages = 1; page <= pages && found.size() < most; page++) {
            // The page size must stay constant, or pages would overlap.
            long size = Math.min(PAGE, most);
            Map<String, String> all = new java.util.LinkedHashMap<>(query);
            all.put("page", Long.toString(page));
            all.put("page_size", Long.toString(size));
            JsonNode answer;
            try {
                answer = get(path, all);
            } catch (ApiRefused e) {
                if (page > 1 && e.status() == 400 && e.getMessage().contains("out of range")) {
                    break; // the list shrank between requests
                }
                throw e;
            }
            pages = answer.path("page_count").asLong(1);
            filtered = answer.path("filtered_count").asLong(0);
            answer.path("items").forEach(each -> {
                if (found.size() < most) {
                    found.add(each);
                }
            });
        }
        return new Listed(found, Math.max(filtered, found.size()));
    }

    /** @param all the number of matching items, including those not fetched */
    public record Listed(List<JsonNode> items, long all) {}

    private JsonNode send(String method, String path, JsonNode body, Map<String, String> headers) {
        return answer(exchange(request(method, path, body, headers)));
    }

    private HttpRequest request(String method, String path, JsonNode body, Map<String, String> headers) {
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(access.url() + path))
                .timeout(ANSWER_LIMIT)
                .header("Authorization", authorization)
                .header("Accept", "application/json");
        if (body == null) {
            request.method(method, BodyPublishers.noBody());
        } else {
            request.header("Content-Type", "application/json")
                    .method(method, BodyPublishers.ofByteArray(Structured.bytes(body)));
        }
        headers.forEach(request::header);
        return request.build();
    }

    private HttpResponse<byte[]> exchange(HttpRequest request) {
        try {
            return client.send(request, BodyHandlers.ofByteArray());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new ApiUnreachable("interrupted during a request to " + access.url(), List.of());
        } catch (IOException e) {
            throw unreachable(e);
        }
    }

    private ApiUnreachable unreachable(IOException failure) {
        String where = "cannot reach the broker at " + access.url();
        String other = "set the URL with --url, SLUICEMQ_URL or the context file";
        String started = "check that the broker is running; 'sluicemq serve' prints its HTTP URL at startup";
        if (failure instanceof HttpConnectTimeoutException) {
            return new ApiUnreachable(
                    where + ": connect timeout after " + CONNECT_LIMIT.toSeconds() + " s",
                    List.of("check the host name and firewall rules", other));
        }
        if (failure instanceof HttpTimeoutException) {
            return new ApiUnreachable(
                    where + ": response timeout after " + ANSWER_LIMIT.toSeconds() + " s",
                    List.of("check that the port belongs to the broker, and see the broker log"));
        }
        for (Throwable each = failure; each != null; each = each.getCause()) {
            if (each instanceof UnresolvedAddressException) {
                return new ApiUnreachable(where + ": unknown host " + access.url().getHost(), List.of(other));
            }
            if (each instanceof CertPathBuilderException
                    || each instanceof CertPathValidatorException && each.getCause() == null) {
                return new ApiUnreachable(where + ": certificate is not trusted", access.untrusted());
            }
            if (each instanceof CertificateException && each.getCause() == null) {
                return new ApiUnreachable(
                        where + ": certificate is not valid for this host or date: " + each.getMessage(),
                        List.of("use a host name listed in the certificate", other));
            }
            if (each instanceof SSLException && each.getCause() == null) {
                return new ApiUnreachable(
                        where + ": TLS handshake failed",
                        List.of("if the broker does not use TLS, try " + withScheme("http")));
            }
        }
        if (failure instanceof ConnectException) {
            return new ApiUnreachable(
                    where + ": connection refused",
                    List.of(started, "check the settings http.enabled, http.host and http.port", other));
        }
        List<String> hints = new ArrayList<>();
        if ("http".equals(access.url().getScheme())) {
            hints.add("if the broker uses TLS, try " + withScheme("https"));
        }
        hints.add("use the HTTP port (default 15672), not the AMQP port (default 5672)");
        hints.add(other);
        return new ApiUnreachable(where + ": invalid HTTP response or connection closed", hints);
    }

    private String withScheme(String scheme) {
        String url = access.url().toString();
        return scheme + url.substring(url.indexOf(':'));
    }

    private JsonNode answer(HttpResponse<byte[]> response) {
        int status = response.statusCode();
        if (status == 204 || response.body().length == 0 && status < 300) {
            return Structured.object();
        }
        JsonNode json;
        try {
            json = Structured.read(response.body());
        } catch (JacksonException e) {
            throw new ApiRefused(status, "the server at " + access.url() + " is not SluiceMQ: HTTP " + status
                    + " response is not JSON");
        }
        if (status < 300) {
            return json;
        }
        String reason = json.path("reason").asString(json.path("error").asString("HTTP " + status));
        throw new ApiRefused(status, switch (status) {
            case 401 -> "authentication failed for user '" + access.user() + "' at " + access.url() + " (" + reason
                    + "): check --user and the password (SLUICEMQ_PASSWORD, --password-file)";
            case 403 -> "permission denied: " + reason;
            default -> reason;
        });
    }

    @Override
    public void close() {
        client.shutdownNow();
    }
}
