import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.http.client.Client;
import com.rabbitmq.http.client.GetAckMode;
import com.rabbitmq.http.client.GetEncoding;
import com.rabbitmq.http.client.HttpClientException;
import com.rabbitmq.http.client.domain.BindingInfo;
import com.rabbitmq.http.client.domain.ConnectionInfo;
import com.rabbitmq.http.client.domain.ExchangeInfo;
import com.rabbitmq.http.client.domain.OutboundMessage;
import com.rabbitmq.http.client.domain.PolicyInfo;
import com.rabbitmq.http.client.domain.QueryParameters;
import com.rabbitmq.http.client.domain.QueueInfo;
import com.rabbitmq.http.client.domain.UserInfo;
import com.rabbitmq.http.client.domain.UserPermissions;
import com.rabbitmq.http.client.domain.VhostInfo;
import java.net.URI;
import java.net.URL;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** Hop, RabbitMQ's Java client for the HTTP API. Each check builds on the resources of the previous ones. */
final class HopChecks {
    private static final String VHOST = "hop/test";
    private static final String USER = "hop user";

    private final URI broker;
    private final URL api;
    private final Client hop;

    HopChecks(URI broker, String httpUrl) throws Exception {
        this.broker = broker;
        api = URI.create(httpUrl + "/api/").toURL();
        new Client(api, "guest", "guest").createUser("admin", "password".toCharArray(), List.of("administrator"));
        hop = new Client(api, "admin", "password");
        hop.updatePermissions("/", "admin", new UserPermissions(".*", ".*", ".*"));
    }

    void run() throws InterruptedException {
        check("overview", this::overview);
        check("nodes", this::nodes);
        check("virtual hosts", this::virtualHosts);
        check("users", this::users);
        check("permissions", this::permissions);
        check("limits", this::limits);
        check("queues", this::queues);
        check("exchanges", this::exchanges);
        check("bindings", this::bindings);
        check("publish, get and purge", this::messages);
        check("policies", this::policies);
        check("definitions", this::definitions);
        check("health checks", this::health);
        check("connections", () -> withConsumer(this::connections));
        check("channels", () -> withConsumer(connection -> channels()));
        check("consumers", () -> withConsumer(connection -> consumers()));
        check("deletion", this::deletion);
    }

    private static void check(String name, FrameworkChecks.Check check) throws InterruptedException {
        FrameworkChecks.check("hop: " + name, check);
    }

    private void overview() {
        var overview = hop.getOverview();
        assertThat(overview.getServerVersion()).matches("\\d+\\.\\d+\\.\\d+.*");
        assertThat(overview.getObjectTotals().getExchanges()).isPositive();
        assertThat(overview.getQueueTotals()).isNotNull();
        assertThat(overview.getListeners()).anyMatch(listener -> listener.getPort() == broker.getPort());
        assertThat(hop.getClusterName().getName()).isEqualTo(overview.getClusterName());
        assertThat(hop.whoAmI().getName()).isEqualTo("admin");
        assertThat(hop.whoAmI().getTags()).contains("administrator");
        assertThat(hop.getFeatureFlags()).isNotNull();
    }

    private void nodes() {
        var node = hop.getNode(hop.getOverview().getNode());
        assertThat(hop.getNodes()).extracting("name").containsExactly(node.getName());
        assertThat(node.isRunning()).isTrue();
        assertThat(node.getMemoryLimit()).isPositive();
        assertThat(node.getDiskFree()).isPositive();
        assertThat(node.isMemoryAlarmActive() || node.isDiskAlarmActive()).isFalse();
    }

    private void virtualHosts() {
        hop.createVhost(VHOST, "created by Hop", "one", "two");
        assertThat(hop.getVhosts()).map(VhostInfo::getName).contains("/", VHOST);
        assertThat(hop.getVhost(VHOST).getDescription()).isEqualTo("created by Hop");
        assertThat(hop.getVhost(VHOST).getTags()).containsExactly("one", "two");
        assertThat(hop.getVhost("missing")).isNull();
    }

    private void users() throws Exception {
        hop.createUser(USER, "first password".toCharArray(), List.of("management"));
        hop.updateUser(USER, "second password".toCharArray(), List.of("monitoring"));
        assertThat(hop.getUsers()).map(UserInfo::getName).contains("admin", USER);
        assertThat(hop.getUser(USER).getTags()).containsExactly("monitoring");
        assertThat(new Client(api, USER, "second password").whoAmI().getName()).isEqualTo(USER);
        assertThatThrownBy(() -> new Client(api, USER, "first password").whoAmI()).isInstanceOf(HttpClientException.class);
    }

    private void permissions() {
        hop.updatePermissions(VHOST, USER, new UserPermissions("^orders$", ".*", "^$"));
        assertThat(hop.getPermissions(VHOST, USER)).extracting("read", "write", "configure").containsExactly("^orders$", ".*", "^$");
        assertThat(hop.getPermissionsOf(USER)).map(UserPermissions::getVhost).containsExactly(VHOST);
        assertThat(hop.getPermissions()).map(UserPermissions::getUser).contains(USER);
        assertThat(hop.getPermissionsIn(VHOST)).map(UserPermissions::getUser).contains(USER);
    }

    private void limits() {
        hop.limitMaxNumberOfQueues(VHOST, 50);
        assertThat(hop.getVhostLimits(VHOST).getMaxQueues()).isEqualTo(50);
        hop.clearMaxQueuesLimit(VHOST);
        assertThat(hop.getVhostLimits(VHOST).getMaxQueues()).isEqualTo(-1);
        hop.limitUserMaxConnections(USER, 5);
        assertThat(hop.getUserLimits(USER).getMaxConnections()).isEqualTo(5);
    }

    private void queues() {
        hop.declareQueue(VHOST, "orders", new QueueInfo(true, false, false, Map.of("x-message-ttl", 600_000)));
        hop.declareQueue(VHOST, "orders 2", new QueueInfo(true, false, false));
        QueueInfo queue = hop.getQueue(VHOST, "orders");
        assertThat(queue.isDurable()).isTrue();
        assertThat(queue.getArguments()).containsEntry("x-message-ttl", 600_000);
        assertThat(hop.getQueues(VHOST)).map(QueueInfo::getName).containsExactly("orders", "orders 2");
        assertThat(hop.getQueues()).map(QueueInfo::getVhost).contains(VHOST);
        var page = hop.getQueues(VHOST, new QueryParameters().pagination().pageSize(1).query());
        assertThat(page.getItemsAsList()).map(QueueInfo::getName).containsExactly("orders");
        assertThat(page.getPageCount()).isEqualTo(2);
        assertThat(hop.getQueue(VHOST, "missing")).isNull();
    }

    private void exchanges() {
        hop.declareExchange(VHOST, "events", new ExchangeInfo("topic", true, false));
        assertThat(hop.getExchange(VHOST, "events").getType()).isEqualTo("topic");
        assertThat(hop.getExchanges(VHOST)).map(ExchangeInfo::getName).contains("", "amq.direct", "events");
        assertThat(hop.getExchanges()).map(ExchangeInfo::getVhost).contains("/", VHOST);
    }

    private void bindings() {
        hop.bindQueue(VHOST, "orders", "events", "order.#");
        hop.bindQueue(VHOST, "orders", "events", "a/b c*");
        hop.bindExchange(VHOST, "events", "amq.fanout", "", Map.of("note", "x"));
        assertThat(hop.getQueueBindings(VHOST, "orders")).map(BindingInfo::getSource).containsOnly("", "events");
        assertThat(hop.getBindingsBySource(VHOST, "events")).hasSize(2);
        assertThat(hop.getExchangeBindingsByDestination(VHOST, "events")).map(BindingInfo::getArguments)
                .containsExactly(Map.of("note", "x"));
        assertThat(hop.getBindings(VHOST)).map(BindingInfo::getRoutingKey).contains("order.#");
        hop.unbindQueue(VHOST, "orders", "events", "a/b c*");
        assertThat(hop.getQueueBindingsBetween(VHOST, "events", "orders")).map(BindingInfo::getRoutingKey).containsExactly("order.#");
    }

    private boolean publish(String key, String body) {
        return hop.publish(VHOST, "events", key, new OutboundMessage().payload(body).properties(Map.of("delivery_mode", 2)));
    }

    private void awaitReady(long messages) {
        await().untilAsserted(() -> assertThat(hop.getQueue(VHOST, "orders").getMessagesReady()).isEqualTo(messages));
    }

    private void messages() {
        assertThat(publish("order.new", "first") && publish("order.new", "second")).isTrue();
        assertThat(publish("invoice.new", "unroutable")).isFalse();
        var message = hop.get(VHOST, "orders", 1, GetAckMode.ACK_REQUEUE_FALSE, GetEncoding.AUTO).get(0);
        assertThat(message.getPayload()).isEqualTo("first");
        assertThat(message.getProperties()).containsEntry("delivery_mode", 2);
        awaitReady(1);
        hop.purgeQueue(VHOST, "orders");
        awaitReady(0);
    }

    private void policies() {
        hop.declarePolicy(VHOST, "short", new PolicyInfo("^orders$", 1, "queues", Map.of("max-length", 2)));
        assertThat(hop.getPolicies(VHOST)).singleElement()
                .extracting("name", "pattern", "priority", "applyTo", "definition")
                .containsExactly("short", "^orders$", 1, "queues", Map.of("max-length", 2));
        await().untilAsserted(() -> assertThat(hop.getQueue(VHOST, "orders").getPolicy()).isEqualTo("short"));
        List.of("1", "2", "3").forEach(body -> publish("order.new", body));
        assertThat(hop.get(VHOST, "orders", 3, GetAckMode.ACK_REQUEUE_FALSE, GetEncoding.AUTO))
                .extracting("payload").containsExactly("2", "3");
        hop.deletePolicy(VHOST, "short");
        assertThat(hop.getPolicies()).isEmpty();
    }

    private void definitions() {
        var definitions = hop.getDefinitions();
        assertThat(definitions.getVhosts()).map(VhostInfo::getName).contains(VHOST);
        assertThat(definitions.getUsers()).map(UserInfo::getName).contains(USER);
        assertThat(definitions.getPermissions()).map(UserPermissions::getUser).contains(USER);
        assertThat(definitions.getQueues()).map(QueueInfo::getName).contains("orders");
        assertThat(definitions.getExchanges()).map(ExchangeInfo::getName).contains("events");
        assertThat(definitions.getBindings()).map(BindingInfo::getRoutingKey).contains("order.#");
    }

    private void health() {
        assertThat(hop.alivenessTest(VHOST)).isTrue();
        hop.healthCheckClusterAlarms();
        hop.healthCheckLocalAlarms();
        hop.healthCheckVirtualHosts();
        hop.healthCheckNodeIsQuorumCritical();
        hop.healthCheckProtocolListener("amqp");
        hop.healthCheckPortListener(broker.getPort());
        assertThatThrownBy(() -> hop.healthCheckPortListener(1)).hasMessageContaining("503");
    }

    private void withConsumer(Consumer<Connection> check) throws Exception {
        var factory = new ConnectionFactory();
        factory.setPort(broker.getPort());
        factory.setVirtualHost(VHOST);
        factory.setUsername(USER);
        factory.setPassword("second password");
        factory.setAutomaticRecoveryEnabled(false);
        Connection connection = factory.newConnection("named by the client");
        try {
            Channel channel = connection.createChannel();
            channel.basicQos(7);
            channel.basicConsume("orders", false, "tag", (tag, delivery) -> {}, tag -> {});
            await().until(() -> hop.getConsumers(VHOST).size() == 1 && ownConnections().size() == 1);
            check.accept(connection);
        } finally {
            connection.abort();
        }
        await().until(() -> ownConnections().isEmpty());
    }

    private List<ConnectionInfo> ownConnections() {
        return hop.getConnections().stream().filter(each -> USER.equals(each.getUser())).toList();
    }

    private void connections(Connection connection) {
        ConnectionInfo info = hop.getConnection(ownConnections().get(0).getName());
        assertThat(info.getClientProperties().getConnectionName()).isEqualTo("named by the client");
        assertThat(info).extracting("vhost", "protocol", "port", "state")
                .containsExactly(VHOST, "AMQP 0-9-1", broker.getPort(), "running");
        assertThat(hop.getConnectionsOfUser(USER)).extracting("name").containsExactly(info.getName());
        hop.closeConnection(info.getName(), "closed by Hop");
        await().until(() -> !connection.isOpen());
        assertThat(connection.getCloseReason()).hasMessageContaining("closed by Hop");
    }

    private void channels() {
        String connection = ownConnections().get(0).getName();
        await().until(() -> hop.getChannels(connection).size() == 1);
        var channel = hop.getChannel(hop.getChannels(connection).get(0).getName());
        assertThat(channel).extracting("number", "user", "consumerCount", "prefetchCount").containsExactly(1, USER, 1, 7);
        assertThat(channel.getConnectionDetails().getName()).isEqualTo(connection);
        assertThat(hop.getChannels()).extracting("name").contains(channel.getName());
    }

    private void consumers() {
        var consumer = hop.getConsumers(VHOST).get(0);
        assertThat(consumer).extracting("consumerTag", "prefetchCount").containsExactly("tag", 7);
        assertThat(consumer.getQueueDetails().getName()).isEqualTo("orders");
        assertThat(consumer.getChannelDetails().getConnectionName()).isEqualTo(ownConnections().get(0).getName());
        assertThat(hop.getConsumers()).extracting("consumerTag").contains("tag");
        await().untilAsserted(() -> assertThat(hop.getQueue(VHOST, "orders").getConsumerDetails()).hasSize(1));
    }

    private void deletion() {
        hop.deleteExchange(VHOST, "events");
        assertThat(hop.getExchange(VHOST, "events")).isNull();
        hop.deleteQueue(VHOST, "orders");
        assertThat(hop.getQueue(VHOST, "orders")).isNull();
        hop.clearPermissions(VHOST, USER);
        assertThat(hop.getPermissions(VHOST, USER)).isNull();
        hop.deleteUser(USER);
        assertThat(hop.getUser(USER)).isNull();
        hop.deleteVhost(VHOST);
        assertThat(hop.getVhost(VHOST)).isNull();
    }
}
