package example;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.sluicemq.server.embedded.SluiceMQ;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URLConnection;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.jms.core.JmsTemplate;
import org.springframework.util.Assert;

/** Uses each library that Spring Boot and the embedded broker share: Netty, Jetty, Jackson and Prometheus. */
@SpringBootApplication
public class EmbeddingApplication {

    public static void main(String[] arguments) throws IOException {
        try (SluiceMQ broker = SluiceMQ.builder().port(0).httpPort(0).start();
                var context = SpringApplication.run(EmbeddingApplication.class,
                        "--spring.rabbitmq.port=" + broker.amqpPort(),
                        "--spring.artemis.broker-url=tcp://127.0.0.1:" + broker.amqpPort(),
                        "--spring.artemis.user=guest", "--spring.artemis.password=guest",
                        "--spring.main.banner-mode=off", "--logging.level.root=warn")) {
            context.getBean(JmsTemplate.class).convertAndSend("orders", "tea");
            String queue = get(broker, "/api/queues/%2F/orders");
            Assert.state(context.getBean(ObjectMapper.class).readTree(queue).path("messages").asInt() == 1, queue);
            Assert.state(get(broker, "/metrics").contains("sluicemq_queues"), "the metrics are missing");
            Object order = context.getBean(RabbitTemplate.class).receiveAndConvert("orders");
            Assert.state("tea".equals(order), "received " + order);
        }
    }

    private static String get(SluiceMQ broker, String path) throws IOException {
        URLConnection request =
                URI.create(broker.httpUri().orElseThrow().toString()).resolve(path).toURL().openConnection();
        request.setRequestProperty("Authorization",
                "Basic " + Base64.getEncoder().encodeToString("guest:guest".getBytes(StandardCharsets.UTF_8)));
        try (InputStream body = request.getInputStream()) {
            return new String(body.readAllBytes(), StandardCharsets.UTF_8);
        }
    }
}
