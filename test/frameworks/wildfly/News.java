import jakarta.ejb.ActivationConfigProperty;
import jakarta.ejb.MessageDriven;
import jakarta.jms.JMSException;
import jakarta.jms.MessageListener;
import jakarta.jms.TextMessage;

/** A non-durable subscription, which Artemis' adapter consumes on several connections. */
@MessageDriven(activationConfig = {
        @ActivationConfigProperty(propertyName = "useJndi", propertyValue = "true"),
        @ActivationConfigProperty(propertyName = "destination", propertyValue = "java:/jms/news"),
        @ActivationConfigProperty(propertyName = "destinationType", propertyValue = "jakarta.jms.Topic")})
public class News extends Listener implements MessageListener {
    @Override
    void handle(TextMessage message) throws JMSException {
        WorkerEvents.record("heard", message.getText());
    }
}
