import jakarta.ejb.EJB;
import jakarta.ejb.EJBException;
import jakarta.jms.Message;
import jakarta.jms.TextMessage;

public abstract class Listener {
    @EJB
    Sender sender;

    abstract void handle(TextMessage message) throws Exception;

    public void onMessage(Message message) {
        try {
            handle((TextMessage) message);
        } catch (Exception e) {
            throw new EJBException(e);
        }
    }
}
