import java.util.Arrays;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;
import org.springframework.amqp.rabbit.listener.adapter.MessageListenerAdapter;

/** A listener with default settings that replies to each job with four fifths of it. Argument: the broker's port. */
public final class SpringReplier {

    public byte[] handleMessage(byte[] job) {
        return Arrays.copyOf(job, job.length / 5 * 4);
    }

    public static void main(String[] arguments) throws InterruptedException {
        var container = new SimpleMessageListenerContainer(
                new CachingConnectionFactory("127.0.0.1", Integer.parseInt(arguments[0])));
        container.setQueueNames("jobs");
        container.setMessageListener(new MessageListenerAdapter(new SpringReplier()));
        container.start();
        Thread.currentThread().join();
    }
}
