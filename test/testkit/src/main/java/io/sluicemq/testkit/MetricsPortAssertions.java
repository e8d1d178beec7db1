package io.sluicemq.testkit;

import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** Assertions on {@code http.metrics-port} for every kind of process. All requests are unauthenticated. */
public final class MetricsPortAssertions {

    private static final List<String> OTHER_PATHS =
            List.of("/", "/api/overview", "/api/standby", "/health/live", "/health/ready", "/metrics/other");

    private MetricsPortAssertions() {}

    /** Checks that the port serves this metric, also on RabbitMQ's path, and nothing but metrics. */
    public static void assertServesOnlyMetrics(int port, String metric) throws IOException, InterruptedException {
        try (HttpClient http = HttpClient.newHttpClient()) {
            for (String path : List.of("/metrics", "/metrics/per-object")) {
                HttpResponse<String> response = get(http, port, path);
                if (response.statusCode() != 200 || !response.body().contains("# TYPE " + metric + " ")) {
                    throw new AssertionError(path + " lacks " + metric + ": " + response + " " + response.body());
                }
            }
            for (String path : OTHER_PATHS) {
                HttpResponse<String> response = get(http, port, path);
                if (response.statusCode() != 404) {
                    throw new AssertionError("the port for metrics serves " + response + ": " + response.body());
                }
            }
        }
    }

    /**
     * Checks that idle sockets beyond {@code http.max-connections} replace the oldest, and do not keep a scrape out. The
     * process needs an {@code http.request-timeout} of several minutes, because that timeout also closes idle sockets.
     */
    public static void assertLimitsConnections(int port, int maxConnections) throws IOException, InterruptedException {
        List<Socket> idle = new ArrayList<>();
        try (HttpClient http = HttpClient.newHttpClient()) {
            idle.add(new Socket(InetAddress.getLoopbackAddress(), port));
            idle.getFirst().setSoTimeout(TestDeadline.MILLIS);
            awaitRegistration(idle.getFirst());
            while (idle.size() < 2 * maxConnections) {
                idle.add(new Socket(InetAddress.getLoopbackAddress(), port));
            }
            if (idle.getFirst().getInputStream().read() != -1) {
                throw new AssertionError("the oldest idle socket received data");
            }
            HttpResponse<String> response = get(http, port, "/metrics");
            if (response.statusCode() != 200) {
                throw new AssertionError("beside idle sockets, a scrape returns " + response);
            }
        } finally {
            for (Socket socket : idle) {
                socket.close();
            }
        }
    }

    /**
     * Completes one request, which proves that the server has registered the socket. The server registers sockets on
     * several threads, so the first to connect is not always the oldest.
     */
    private static void awaitRegistration(Socket socket) throws IOException {
        socket.getOutputStream()
                .write("HEAD /metrics/other HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
        StringBuilder headers = new StringBuilder();
        while (headers.indexOf("\r\n\r\n") < 0) {
            int next = socket.getInputStream().read();
            if (next == -1 || headers.indexOf("Connection: close") >= 0) {
                throw new AssertionError("the server did not keep the first socket open: " + headers);
            }
            headers.append((char) next);
        }
    }

    private static HttpResponse<String> get(HttpClient http, int port, String path)
            throws IOException, InterruptedException {
        return http.send(
                HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path)).timeout(TestDeadline.DURATION)
                        .build(),
                HttpResponse.BodyHandlers.ofString());
    }
}
