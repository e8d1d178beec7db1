import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.springframework.amqp.AmqpRejectAndDontRequeueException;
import org.springframework.amqp.core.AnonymousQueue;
import org.springframework.amqp.core.BindingBuilder;
import org.springframework.amqp.core.HeadersExchange;
import org.springframework.amqp.core.Message;
import org.springframework.amqp.core.MessageListener;
import org.springframework.amqp.core.Queue;
import org.springframework.amqp.core.QueueBuilder;
import org.springframework.amqp.core.TopicExchange;
import org.springframework.amqp.rabbit.AsyncRabbitTemplate;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.connection.CorrelationData;
import org.springframework.amqp.rabbit.core.RabbitAdmin;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.amqp.rabbit.listener.AbstractMessageListenerContainer;
import org.springframework.amqp.rabbit.listener.DirectMessageListenerContainer;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;
import org.springframework.amqp.rabbit.listener.adapter.MessageListenerAdapter;
import org.springframework.amqp.rabbit.listener.adapter.ReplyingMessageListener;

/** Spring AMQP on the RabbitMQ Java client. */
final class SpringAmqpChecks {
    private final URI broker;
    private final CachingConnectionFactory connections;
    private final RabbitAdmin admin;
    private final RabbitTemplate template;

    SpringAmqpChecks(URI broker) {
        this.broker = broker;
        connections = new CachingConnectionFactory(broker.getHost(), broker.getPort());
        admin = new RabbitAdmin(connections);
        template = template(connections);
    }

    void run() throws InterruptedException {
        check("RabbitAdmin declares, inspects, purges and deletes", this::declarations);
        check("RabbitAdmin reports a conflicting declaration", this::conflictingDeclaration);
        check("topic and headers routing", this::routing);
        check("SimpleMessageListenerContainer", () -> {
            var container = new SimpleMessageListenerContainer(connections);
            container.setConcurrentConsumers(3);
            receiveAll(container, "simple");
        });
        check("DirectMessageListenerContainer", () -> {
            var container = new DirectMessageListenerContainer(connections);
            container.setConsumersPerQueue(3);
            receiveAll(container, "direct");
        });
        check("transacted listener rolls back", this::transactedListener);
        check("confirms, returns and nacks", this::confirms);
        check("request/reply: direct reply-to, temporary queue, asynchronous", this::requestReply);
        check("dead-lettering of rejected and expired messages", this::deadLettering);
        check("four threads send beside two whose queue is full", this::fullQueue);
        connections.destroy();
    }

    private static void check(String name, FrameworkChecks.Check check) throws InterruptedException {
        FrameworkChecks.check("spring-amqp: " + name, check);
    }

    private static RabbitTemplate template(CachingConnectionFactory connections) {
        var template = new RabbitTemplate(connections);
        template.setReceiveTimeout(FrameworkChecks.TIMEOUT_MILLIS);
        template.setReplyTimeout(FrameworkChecks.TIMEOUT_MILLIS);
        return template;
    }

    private Queue declare(QueueBuilder builder) {
        Queue queue = builder.build();
        admin.declareQueue(queue);
        return queue;
    }

    private static AutoCloseable listen(AbstractMessageListenerContainer container, String queue, MessageListener listener) {
        container.setQueueNames(queue);
        container.setMessageListener(listener);
        container.afterPropertiesSet();
        container.start();
        return container::destroy;
    }

    private static String text(Message message) {
        return new String(message.getBody(), StandardCharsets.UTF_8);
    }

    private void declarations() {
        declare(QueueBuilder.durable("declared").ttl(600_000).maxLength(10).maxPriority(5).singleActiveConsumer());
        declare(QueueBuilder.durable("declared.quorum").quorum().deliveryLimit(3));
        assertThat(admin.declareQueue(new AnonymousQueue())).startsWith("spring.gen-");
        assertThat(admin.declareQueue().getName()).isNotEmpty();
        template.convertAndSend("declared", "a");
        await().until(() -> admin.getQueueInfo("declared").getMessageCount() == 1);
        assertThat(admin.purgeQueue("declared")).isEqualTo(1);
        assertThat(admin.deleteQueue("declared")).isTrue();
        assertThat(admin.getQueueInfo("declared")).isNull();
    }

    private void conflictingDeclaration() {
        declare(QueueBuilder.durable("conflict").ttl(1_000));
        declare(QueueBuilder.durable("conflict").ttl(1_000).withArgument("x-queue-type", "classic"));
        assertThatThrownBy(() -> declare(QueueBuilder.durable("conflict").ttl(2_000)))
                .rootCause().hasMessageContaining("PRECONDITION_FAILED");
    }

    private void routing() {
        var topic = new TopicExchange("events");
        var headers = new HeadersExchange("regions");
        admin.declareExchange(topic);
        admin.declareExchange(headers);
        Queue queue = declare(QueueBuilder.durable("europe"));
        admin.declareBinding(BindingBuilder.bind(headers).to(topic).with("order.#"));
        admin.declareBinding(BindingBuilder.bind(queue).to(headers).whereAll(Map.<String, Object>of("region", "eu")).match());
        template.invoke(channel -> {
            for (String event : new String[] {"order.new us", "invoice.new eu", "order.new eu"}) {
                channel.convertAndSend("events", event.split(" ")[0], event, message -> {
                    message.getMessageProperties().setHeader("region", event.split(" ")[1]);
                    return message;
                });
            }
            return null;
        });
        assertThat(template.receiveAndConvert("europe")).isEqualTo("order.new eu");
    }

    private void receiveAll(AbstractMessageListenerContainer container, String queue) throws Exception {
        declare(QueueBuilder.durable(queue));
        BlockingQueue<String> received = new LinkedBlockingQueue<>();
        try (var listening = listen(container, queue, message -> received.add(text(message)))) {
            await().until(() -> admin.getQueueInfo(queue).getConsumerCount() == 3); // they start asynchronously
            Set<String> outstanding = new HashSet<>();
            for (int i = 0; i < 1_000; i++) {
                outstanding.add("message " + i);
                template.convertAndSend(queue, "message " + i);
            }
            while (!outstanding.isEmpty()) {
                assertThat(outstanding.remove(FrameworkChecks.next(received))).as("a new message arrives").isTrue();
            }
            assertThat(admin.getQueueInfo(queue).getConsumerCount()).isEqualTo(3);
        }
        await().until(() -> admin.getQueueInfo(queue).getConsumerCount() == 0);
        assertThat(admin.getQueueInfo(queue).getMessageCount()).isZero();
    }

    private void transactedListener() throws Exception {
        declare(QueueBuilder.durable("transacted.in"));
        declare(QueueBuilder.durable("transacted.out"));
        RabbitTemplate transacted = template(connections);
        transacted.setChannelTransacted(true);
        var container = new SimpleMessageListenerContainer(connections);
        container.setChannelTransacted(true);
        try (var listening = listen(container, "transacted.in", message -> {
            boolean redelivered = message.getMessageProperties().isRedelivered();
            transacted.convertAndSend("transacted.out", redelivered ? "second attempt" : "first attempt");
            if (!redelivered) {
                throw new IllegalStateException("roll back");
            }
        })) {
            transacted.convertAndSend("transacted.in", "order");
            assertThat(template.receiveAndConvert("transacted.out")).isEqualTo("second attempt");
        }
    }

    private void confirms() throws Exception {
        declare(QueueBuilder.durable("confirmed").maxLength(1).overflow(QueueBuilder.Overflow.rejectPublish));
        var confirming = new CachingConnectionFactory(broker.getHost(), broker.getPort());
        confirming.setPublisherConfirmType(CachingConnectionFactory.ConfirmType.CORRELATED);
        confirming.setPublisherReturns(true);
        RabbitTemplate publisher = template(confirming);
        publisher.setMandatory(true);

        CorrelationData routed = publish(publisher, "", "confirmed");
        assertThat(routed.getFuture().get().ack()).isTrue();
        assertThat(routed.getReturned()).isNull();
        CorrelationData unroutable = publish(publisher, "", "missing");
        assertThat(unroutable.getFuture().get().ack()).isTrue();
        assertThat(unroutable.getReturned().getReplyText()).isEqualTo("NO_ROUTE");
        assertThat(publish(publisher, "", "confirmed").getFuture().get().ack()).as("ack from a full queue").isFalse();
        assertThat(publish(publisher, "missing", "").getFuture().get().ack()).as("ack from a missing exchange").isFalse();
        confirming.destroy();
    }

    private static CorrelationData publish(RabbitTemplate publisher, String exchange, String key) {
        var correlation = new CorrelationData();
        publisher.convertAndSend(exchange, key, "body", correlation);
        return correlation;
    }

    private void requestReply() throws Exception {
        declare(QueueBuilder.durable("requests"));
        ReplyingMessageListener<String, String> service = request -> request.toUpperCase(Locale.ROOT);
        try (var listening = listen(new SimpleMessageListenerContainer(connections), "requests", new MessageListenerAdapter(service))) {
            assertThat(template.convertSendAndReceive("requests", "direct")).isEqualTo("DIRECT");

            RabbitTemplate temporary = template(connections);
            temporary.setUseTemporaryReplyQueues(true);
            assertThat(temporary.convertSendAndReceive("requests", "temporary")).isEqualTo("TEMPORARY");

            var async = new AsyncRabbitTemplate(template(connections));
            async.start();
            var first = async.<String>convertSendAndReceive("requests", "first");
            var second = async.<String>convertSendAndReceive("requests", "second");
            assertThat(first.get() + " " + second.get()).isEqualTo("FIRST SECOND");
            async.stop();
        }
    }

    /** The usual retry topology: a rejected message waits in a queue with a TTL and then returns. */
    private void deadLettering() throws Exception {
        declare(QueueBuilder.durable("work").deadLetterExchange("").deadLetterRoutingKey("work.wait"));
        declare(QueueBuilder.durable("work.wait").ttl(50).deadLetterExchange("").deadLetterRoutingKey("work"));
        BlockingQueue<Message> third = new LinkedBlockingQueue<>();
        try (var listening = listen(new SimpleMessageListenerContainer(connections), "work", message -> {
            if (message.getMessageProperties().getRetryCount() < 2) {
                throw new AmqpRejectAndDontRequeueException("retry later");
            }
            third.add(message);
        })) {
            template.convertAndSend("work", "job");
            assertThat(FrameworkChecks.next(third).getMessageProperties().getXDeathHeader())
                    .map(death -> death.get("queue") + " " + death.get("reason") + " " + death.get("count"))
                    .containsExactly("work.wait expired 2", "work rejected 2");
        }
    }

    /** The template's pool hands each channel to any thread, so a stopped channel would stop them all. */
    private void fullQueue() {
        declare(QueueBuilder.durable("pool.full").withArgument("x-qpid-capacity", 10_000));
        declare(QueueBuilder.durable("pool.free"));
        var pooling = new CachingConnectionFactory(broker.getHost(), broker.getPort());
        var shared = new RabbitTemplate(pooling);
        for (int thread = 0; thread < 6; thread++) {
            String queue = thread < 2 ? "pool.full" : "pool.free";
            var sender = new Thread(() -> {
                for (int i = 0; i < 2_000; i++) {
                    shared.convertAndSend(queue, new byte[1_000]);
                }
            });
            sender.setDaemon(true);
            sender.start();
        }
        await().until(() -> admin.getQueueInfo("pool.free").getMessageCount() == 8_000);
        assertThat(admin.getQueueInfo("pool.full").getMessageCount()).isLessThan(10);
        BlockingQueue<Message> received = new LinkedBlockingQueue<>();
        var container = new DirectMessageListenerContainer(connections);
        listen(container, "pool.full", received::add);
        await().until(() -> received.size() == 4_000);
        container.destroy();
        pooling.destroy();
    }
}
