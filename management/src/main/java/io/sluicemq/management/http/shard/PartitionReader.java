package io.sluicemq.management.http.shard;

import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.HttpRoute;
import io.sluicemq.management.http.route.ShardPart;
import io.sluicemq.management.http.route.ShardRequests;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import java.util.SequencedMap;
import java.util.concurrent.Semaphore;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;

/** Serves the routes that read a queue's messages, one partition after the other in the order of the shards' names. */
final class PartitionReader {

    /** A browse without a cursor queries no further shard once it has read this many bytes. */
    private static final int MAX_BROWSE_BYTES = 1 << 20;

    /** A browse without a cursor parses the responses. */
    private final Semaphore parsing = new Semaphore(1, true);

    ApiResponse respond(HttpRoute route, ApiRequest call, ShardRequests shards) {
        SequencedMap<String, JsonNode> partitions = shards.partitions(call);
        if (route.path().endsWith("/get")) {
            return shards.send(partitions.entrySet().stream()
                    .filter(each -> each.getValue().path("messages_ready").asLong() > 0)
                    .findFirst().orElse(partitions.firstEntry()).getKey(), shards.origin());
        }
        boolean export = route.path().endsWith("/export");
        if (export && !shards.missing().isEmpty()) {
            throw shards.unavailable("the export would be incomplete");
        }
        List<String> names = partitions.keySet().stream().sorted().toList();
        if (names.size() > 1 && call.bodyNumber("offset", 0, Integer.MAX_VALUE, 0) > 0) {
            throw ApiException.badRequest("offset applies to one partition: add the parameter shard, or use after");
        }
        if (call.textOrNull("after") instanceof String cursor) {
            return page(call, shards, names, cursor.isEmpty() ? names.getFirst() + ShardPart.CURSOR_SEPARATOR : cursor);
        }
        return export ? export(shards, names) : browse(call, shards, names);
    }

    private static ApiResponse page(ApiRequest call, ShardRequests shards, List<String> names, String cursor) {
        String[] parts = cursor.split(ShardPart.CURSOR_SEPARATOR, 2);
        int index = names.indexOf(parts[0]);
        if (shards.missing().containsKey(parts[0])) {
            throw shards.unavailable("the cursor is in a partition that is unavailable");
        }
        if (index < 0 || parts.length < 2) {
            throw ApiException.badRequest("the cursor names no partition of the queue; start at the first page");
        }
        return shards.send(
                new ShardPart(parts[0], names, index + 1 < names.size() ? names.get(index + 1) : null, false),
                shards.origin().withBody(call.json().deepCopy().put("after", parts[1])));
    }

    private ApiResponse browse(ApiRequest call, ShardRequests shards, List<String> names) {
        long count = call.bodyNumber("count", 1, Integer.MAX_VALUE, 1);
        call.acquire(parsing, "too many concurrent requests for messages");
        try {
            ArrayNode messages = ApiJson.array();
            byte[] json = {};
            for (int i = 0; i < names.size() && messages.size() < count && json.length < MAX_BROWSE_BYTES; i++) {
                shards.call(names.get(i),
                        shards.origin().withBody(call.json().deepCopy().put("count", count - messages.size())))
                        .forEach(messages::add);
                json = ApiJson.bytes(messages);
            }
            return ApiResponse.of(ApiResponse.JSON, json);
        } finally {
            parsing.release();
        }
    }

    /** A failure after the first shard aborts the response. */
    private static ApiResponse export(ShardRequests shards, List<String> names) {
        ApiResponse first = shards.send(names.getFirst(), shards.origin());
        return first.status() != 200 ? first : ApiResponse.chunked("application/jsonl", out -> {
            copy(first, out);
            for (String shard : names.subList(1, names.size())) {
                copy(shards.send(shard, shards.origin()), out);
            }
        });
    }

    private static void copy(ApiResponse response, OutputStream out) throws IOException {
        if (response.status() != 200) {
            throw new IOException(ApiJson.read(response.body()).path("reason").asString());
        }
        if (response.writer() == null) {
            out.write(response.bytes());
        } else {
            response.writer().writeTo(out);
        }
    }
}
