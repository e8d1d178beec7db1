package io.sluicemq.server.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.server.InternalBroker;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.BiPredicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import tools.jackson.databind.JsonNode;

/**
 * Calls every documented route in every role, with and without access to the virtual host and the resource. The file
 * {@code route-access.txt} has the expectations. Every resource is named {@code ledger}, and is in the virtual host {@code shop}.
 */
@Tag("full")
class RouteAccessIT {

    private static final List<String> ROLES = List.of("none", "management", "monitor", "operator", "administrator");
    private static final String PASSWORD = "test12";
    /** Each change of a user would derive the keys of every plain-text password again. */
    private static final String LOGIN = "password-hash: kI3GCqW5JLMJa4iX1lo7X4D6XbYqlLgxIs30+P6tENUV2POR";
    private static final String PAYLOAD = "classified payload";
    private static final String PRIVATE_NAME = "classified-queue";
    private static final String SHOVEL =
            "{'src-uri':'amqp:///shop','src-queue':'ledger','dest-uri':'amqp://','dest-queue':'out'}";

    private static final String DEFINITIONS = """
        {'vhosts':[{'name':'shop'}],
         'users':[{'name':'ledger','tags':''}], 'groups':[{'name':'ledger'}],
         'permissions':[{'user':'ledger','vhost':'shop','configure':'','write':'','read':'^ledger$'}],
         'group_permissions':[{'group':'ledger','vhost':'shop','configure':'','write':'','read':'^ledger$'}],
         'topic_permissions':[{'user':'ledger','vhost':'shop','exchange':'ledger','write':'','read':''}],
         'group_topic_permissions':[{'group':'ledger','vhost':'shop','exchange':'ledger','write':'','read':''}]}""";

    private static final String TOPOLOGY = """
        {'queues':[{'name':'ledger'},{'name':'classified-queue'}],
         'exchanges':[{'name':'ledger'}], 'addresses':[{'name':'ledger.news','routing_types':['multicast']}],
         'bindings':[{'source':'ledger','destination':'ledger','destination_type':'queue','routing_key':'ledger'},
           {'source':'ledger','destination':'amq.fanout','destination_type':'exchange','routing_key':'ledger'},
           {'source':'amq.topic','destination':'ledger','destination_type':'queue','routing_key':'ledger'}]}""";

    /** A user's permissions in {@code shop}. Each user also has every permission in {@code /}. */
    private enum Reach {
        OUTSIDE(""),
        /** May use the virtual host, but none of its resources. */
        INSIDE(", {virtual-host: shop, configure: [other], write: [other], read: [other]}"),
        OWNER(", {virtual-host: shop, configure: ['#'], write: ['#'], read: ['#']}");

        final String permissions;

        Reach(String permissions) {
            this.permissions = permissions;
        }
    }

    private record Expectation(String method, String template, String roles, String needs, int status, String body) {

        static Expectation parse(String line) {
            String[] cells = line.split("\\s*\\|\\s*", -1);
            String[] route = cells[0].split(" ", -1);
            return new Expectation(route[0], route[1], cells[1], cells[2], Integer.parseInt(cells[3]), cells[4]);
        }

        boolean allows(String role, Reach reach) {
            boolean administrator = role.equals("administrator");
            return (roles.equals("all") || roles.contains(role.substring(0, 3))) && switch (needs) {
                case "-" -> true;
                case "vhost" -> reach != Reach.OUTSIDE;
                case "vhost unless admin" -> administrator || reach != Reach.OUTSIDE;
                case "resource" -> reach == Reach.OWNER;
                case "resource unless admin" -> administrator || (reach == Reach.OWNER && role.equals("operator"));
                default -> throw new IllegalArgumentException(needs);
            };
        }

        String path() {
            String name = template.contains("/addresses/") && !method.equals("GET") ? "ledger.news" : "ledger";
            return template.replace("{vhost}", "shop").replace("/e/{destination}", "/e/amq.fanout")
                    .replace("{limit}", "max-queues").replace("{permission}", "read?resource=ledger")
                    .replace("{port}", "1")
                    .replace("{protocols}", "amqp").replace("{within}/{unit}", "1/days").replace("{xid}", "1-0a-0b")
                    .replace("/sessions/shop", "/sessions/shop?idle=1d").replaceAll("\\{\\w+}", name);
        }
    }

    @TempDir
    static Path directory;

    private static InternalBroker broker;
    private static HttpTestClient root;
    private static HttpTestClient client;

    @BeforeAll
    static void start() throws IOException {
        StringBuilder users = new StringBuilder("  - {name: root, " + LOGIN + ", role: administrator}\n");
        for (String role : ROLES) {
            for (Reach reach : Reach.values()) {
                users.append("  - {name: %s, %s,%s permissions: [%s%s]}\n".formatted(user(role, reach), LOGIN,
                        role.equals("none") ? "" : " role: " + role + ",",
                        "{virtual-host: /, configure: ['#'], write: ['#'], read: ['#']}", reach.permissions));
            }
        }
        Path file = Files.writeString(directory.resolve("sluicemq.yaml"), """
        virtual-hosts: [/, shop]
        address-settings: [{match: 'ledger', history-max-age: 1h}]
        users:
        """ + users);
        broker = InternalBroker.builder().config(file).port(0).httpPort(0).ioThreads(1).data(directory.resolve("data"))
                .start();
        root = new HttpTestClient(broker).as("root", PASSWORD);
        client = new HttpTestClient(broker);
        assertThat(send(root, "POST", "/api/definitions", DEFINITIONS).status()).isEqualTo(204);
        restore(null);
    }

    @AfterAll
    static void stop() {
        root.close();
        client.close();
        broker.close();
    }

    private static String user(String role, Reach reach) {
        return role + "-" + reach.name().toLowerCase(Locale.ROOT);
    }

    private static HttpTestClient.Response send(HttpTestClient http, String method, String path, String body) {
        return http.send(method, path, body.isEmpty() ? null : body.replace('\'', '"'));
    }

    private static List<Expectation> expectations() throws IOException {
        return Files.readAllLines(Path.of("src/test/resources/route-access.txt")).stream()
                .filter(line -> !line.startsWith("#")).map(Expectation::parse).toList();
    }

    /** Undoes what a request has deleted. A PUT on the same path creates a setting again. */
    private static void restore(Expectation changed) throws IOException {
        String template = changed == null ? "/api/queues/" : changed.template;
        if (template.contains("permissions") || template.contains("/users/") || template.contains("/groups/")) {
            send(root, "POST", "/api/definitions", DEFINITIONS);
        } else if (Stream.of("queues", "exchanges", "bindings", "addresses", "subscriptions")
                .anyMatch(kind -> template.startsWith("/api/" + kind + "/"))) {
            assertThat(send(root, "POST", "/api/definitions/shop", TOPOLOGY).status()).isEqualTo(204);
            assertThat(send(root, "POST", "/api/exchanges/shop/amq.default/publish",
                    "{'routing_key':'ledger','payload':'" + PAYLOAD + "','properties':{'message_id':'" + PAYLOAD
                            + "'}}")
                    .status()).isEqualTo(200);
        } else {
            expectations().stream().filter(each -> each.method.equals("PUT") && each.template.equals(template))
                    .forEach(put -> send(root, "PUT", put.path(), put.body));
        }
    }

    @Test
    void shouldHaveAnExpectationForEveryRoute() throws IOException {
        List<String> routes = new ArrayList<>();
        HttpTestClient.API.document().path("paths").forEachEntry((path, methods) -> methods.propertyNames()
                .forEach(method -> routes.add(method.toUpperCase(Locale.ROOT) + " " + path)));

        assertThat(expectations()).extracting(each -> each.method + " " + each.template)
                .containsExactlyInAnyOrderElementsOf(routes);
    }

    /** Covers each role and each kind of access. */
    @Test
    void shouldServeEachRouteOnlyToTheExpectedUsers() throws IOException {
        callEveryRoute((role, reach) -> switch (role) {
            case "operator" -> reach == Reach.INSIDE;
            case "administrator" -> reach != Reach.INSIDE;
            default -> reach == Reach.OWNER;
        });
    }

    @Test
    @Tag("extended")
    void shouldDoSoForEveryCombinationOfRoleAndAccess() throws IOException {
        callEveryRoute((_, _) -> true);
    }

    private static void callEveryRoute(BiPredicate<String, Reach> selected) throws IOException {
        List<String> wrong = new ArrayList<>();
        for (Expectation route : expectations()) {
            for (String role : ROLES) {
                for (Reach reach : Stream.of(Reach.values()).filter(each -> selected.test(role, each)).toList()) {
                    HttpTestClient.Response response =
                            send(client.as(user(role, reach), PASSWORD), route.method, route.path(), route.body);
                    int expected = route.allows(role, reach) ? route.status : 403;
                    int status = response.status() < 300 ? 200 : response.status();
                    String body = response.http().body();
                    boolean administers = role.equals("administrator") && route.template.startsWith("/api/definitions");
                    if (status != expected || (reach != Reach.OWNER && body.contains(PAYLOAD))
                            || (reach == Reach.OUTSIDE && body.contains(PRIVATE_NAME) && !administers)) {
                        wrong.add(route.method + " " + route.template + " as " + user(role, reach) + ": expected "
                                + expected
                                + ", got " + response.status() + " " + body.substring(0, Math.min(150, body.length())));
                    }
                    if (status == 200 && (route.method.equals("DELETE") || route.template.endsWith("/delete"))) {
                        restore(route);
                    }
                }
            }
        }
        assertThat(wrong).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', value = {
        "'src-uri':'amqp:///shop','src-queue':'ledger','dest-uri':'amqp://','dest-queue':'out'",
        "'src-uri':'amqp:///shop','src-exchange':'ledger','dest-uri':'amqp://127.0.0.1:1','dest-queue':'out'",
        "'src-uri':['amqp:///sh%6Fp'],'src-queue':'ledger','dest-uri':'amqp://u:****@127.0.0.1:1','dest-queue':'out'",
        "'src-uri':'amqp://','src-queue':'in','dest-uri':'amqp:///shop','dest-queue':'ledger'",
        "'src-uri':'amqp://127.0.0.1:1','src-queue':'in','dest-uri':'amqp:///shop','dest-exchange':'ledger'",
        "'src-uri':'amqp://','src-queue':'in','dest-uri':'amqp:///shop','dest-queue':'other',"
                + "'dest-queue-args':{'x-dead-letter-exchange':'ledger'}"})
    void shouldRefuseAShovelThatIsDefinedInAnotherVirtualHost(String value) {
        for (Reach reach : List.of(Reach.OUTSIDE, Reach.INSIDE)) {
            client.as(user("administrator", reach), PASSWORD);

            assertThat(send(client, "PUT", "/api/parameters/shovel/%2F/s", "{'value':{" + value + "}}").status())
                    .isEqualTo(403);
        }
        assertThat(root.get("/api/parameters/shovel/%2F").json()).isEmpty();
    }

    @Test
    void shouldCheckTheShovelsOfAnImportUnlessTheyExist() {
        String definitions = "{'parameters':[{'vhost':'/','component':'shovel','name':'imported','value':"
                + SHOVEL.replace("ledger", "idle") + "}]}";
        client.as(user("administrator", Reach.OUTSIDE), PASSWORD);

        assertThat(send(client, "POST", "/api/definitions", definitions).status()).isEqualTo(403);
        assertThat(send(client, "POST", "/api/definitions/%2F", definitions).status()).isEqualTo(403);
        assertThat(root.get("/api/parameters/shovel/%2F").json()).isEmpty();

        assertThat(send(root, "POST", "/api/definitions", definitions).status()).isEqualTo(204);
        assertThat(send(client, "POST", "/api/definitions", definitions).status()).isEqualTo(204);
        assertThat(client.delete("/api/parameters/shovel/%2F/imported").status()).isEqualTo(204);
    }

    @Test
    void shouldCheckTheShovelsOfAnImportAgainstThePermissionsThatItGrants() {
        String definitions = "{'permissions':[{'user':'importer','vhost':'shop','configure':'.*','write':'.*',"
                + "'read':'%s'}],'parameters':[{'vhost':'/','component':'shovel','name':'granted','value':"
                + SHOVEL.replace("ledger", "idle") + "}]}";
        assertThat(send(root, "PUT", "/api/users/importer", "{'password':'" + PASSWORD + "','tags':'administrator'}")
                .status()).isEqualTo(201);
        assertThat(send(root, "PUT", "/api/permissions/%2F/importer", "{'configure':'.*','write':'.*','read':'.*'}")
                .status()).isEqualTo(201);
        client.as("importer", PASSWORD);

        assertThat(send(client, "POST", "/api/definitions", definitions.formatted("^other$")).status()).isEqualTo(409);
        assertThat(root.get("/api/parameters/shovel/%2F").json()).isEmpty();
        assertThat(root.delete("/api/permissions/shop/importer").status()).isEqualTo(204);

        assertThat(send(client, "POST", "/api/definitions", definitions.formatted(".*")).status()).isEqualTo(204);
        assertThat(root.delete("/api/parameters/shovel/%2F/granted").status()).isEqualTo(204);
        assertThat(root.delete("/api/users/importer").status()).isEqualTo(204);
    }

    @Test
    void shouldGiveEveryOperationANameAndSchemas() {
        JsonNode document = HttpTestClient.API.document();
        List<JsonNode> operations = document.path("paths").valueStream().flatMap(JsonNode::valueStream).toList();

        assertThat(operations).extracting(each -> each.path("operationId").asString()).doesNotHaveDuplicates();
        assertThat(operations).allSatisfy(operation -> operation.path("responses").forEachEntry((status, response) -> {
            assertThat(response.has("content")).isEqualTo(!List.of("201", "204").contains(status));
            response.path("content").forEach(content -> assertThat(content.path("schema")).isNotEmpty());
        }));
        // The generator numbers the records that have the same name.
        assertThat(document.at("/components/schemas").propertyNames()).noneMatch(name -> name.contains("-"));
    }
}
