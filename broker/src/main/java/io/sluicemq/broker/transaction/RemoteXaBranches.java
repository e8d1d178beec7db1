package io.sluicemq.broker.transaction;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.api.session.XaId;
import io.sluicemq.api.session.XaResult;
import io.sluicemq.api.session.XaResult.Code;
import io.sluicemq.api.shard.ShardNetwork;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The XA branches of a virtual host on the other shards. A branch belongs to the shard that prepared it, but a client
 * that fails over or recovers may reach any shard, which passes its request on (decision 0191). Thread-safe.
 */
public final class RemoteXaBranches {
    private static final String SERVICE = "xa";
    private static final String SEPARATOR = "\0";

    enum Request {
        COMMIT,
        ROLLBACK,
        FORGET,
        RECOVER
    }

    private final ShardNetwork network;
    private final String host;

    RemoteXaBranches(ShardNetwork network, String host) {
        this.network = network;
        this.host = host;
    }

    /** Answers the requests of other shards from the local branches. */
    public static void serve(ShardNetwork network, Function<String, @Nullable XaBranchRegistry> registries) {
        network.serve(SERVICE, (_, body) -> {
            String[] fields = new String(body, UTF_8).split(SEPARATOR, 4);
            Request request = Request.valueOf(fields[0]);
            XaBranchRegistry registry = registries.apply(fields[2]);
            String user = fields[3];
            CompletableFuture<XaResult> result = new CompletableFuture<>();
            if (registry == null) {
                result.complete(new XaResult(Code.XAER_NOTA, ""));
            } else if (request == Request.RECOVER) {
                registry.recover(user, branches -> result.complete(new XaResult(
                        Code.XA_OK, branches.stream().map(XaId::toString).collect(Collectors.joining("\n")))));
            } else {
                registry.complete(request, XaId.parse(fields[1]), user, result::complete);
            }
            return result.thenApply(each -> (each.code() + SEPARATOR + each.description()).getBytes(UTF_8));
        });
    }

    boolean isSelfDraining() {
        return network.list().isDraining(network.list().self());
    }

    /** Reports the result of the shard that knows the branch, on any thread. */
    void complete(Request request, XaId xid, String user, XaResult unknown, Consumer<XaResult> reply) {
        ask(request, xid.toString(), user, results -> {
            XaResult best = unknown;
            for (XaResult result : results) {
                // Most unknown rollbacks are of branches that ended with their connection. Recovery finds the others.
                boolean failed = result.code() == Code.XAER_RMFAIL;
                if (failed ? best == unknown && request != Request.ROLLBACK : result.code() != Code.XAER_NOTA) {
                    best = result;
                }
            }
            reply.accept(best);
        });
    }

    /** Reports the branches in doubt, or why a shard did not answer, on any thread. */
    void recover(String user, Consumer<List<XaId>> found, Consumer<String> failed) {
        ask(Request.RECOVER, "", user, results -> results.stream()
                .filter(result -> result.code() == Code.XAER_RMFAIL)
                .findFirst()
                .ifPresentOrElse(
                        failure -> failed.accept(failure.description()),
                        () -> found.accept(results.stream()
                                .flatMap(result -> result.description().lines())
                                .map(XaId::parse)
                                .toList())));
    }

    private void ask(Request request, String xid, String user, Consumer<List<XaResult>> done) {
        byte[] body = String.join(SEPARATOR, request.name(), xid, host, user).getBytes(UTF_8);
        List<CompletableFuture<XaResult>> results = network.list().peers().stream()
                .filter(peer -> !peer.drained())
                .map(peer -> network.request(peer.name(), SERVICE, body)
                        .thenApply(response -> new String(response, UTF_8).split(SEPARATOR, 2))
                        .thenApply(fields -> new XaResult(Code.valueOf(fields[0]), fields[1]))
                        .exceptionally(_ -> new XaResult(
                                Code.XAER_RMFAIL,
                                "shard '" + peer.name() + "' does not answer, and may hold prepared branches")))
                .toList();
        var _ = CompletableFuture.allOf(results.toArray(CompletableFuture<?>[]::new))
                .thenRun(() -> done.accept(results.stream().map(CompletableFuture::join).toList()));
    }
}
