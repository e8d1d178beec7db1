import jakarta.ejb.ActivationConfigProperty;
import jakarta.ejb.MessageDriven;
import jakarta.jms.MessageListener;
import jakarta.jms.TextMessage;
import jakarta.transaction.TransactionManager;
import java.lang.reflect.Proxy;
import javax.transaction.xa.XAResource;

@MessageDriven(activationConfig = {
        @ActivationConfigProperty(propertyName = "useJndi", propertyValue = "true"),
        @ActivationConfigProperty(propertyName = "destination", propertyValue = "java:/jms/tasks"),
        @ActivationConfigProperty(propertyName = "destinationType", propertyValue = "jakarta.jms.Queue")})
public class Tasks extends Listener implements MessageListener {
    @Override
    void handle(TextMessage message) throws Exception {
        String task = message.getText();
        sender.send(Jndi.lookUp("jms/results"), task);
        if (task.equals("in-doubt")) {
            Jndi.<TransactionManager>lookUp("TransactionManager").getTransaction().enlistResource(slowResource(task));
        } else {
            WorkerEvents.work(task);
        }
    }

    /** Returns a resource that is prepared after the broker's branches, and delays the commit until after the restart. */
    private static XAResource slowResource(String task) {
        return (XAResource) Proxy.newProxyInstance(Tasks.class.getClassLoader(), new Class<?>[] {XAResource.class},
                (proxy, method, arguments) -> switch (method.getName()) {
                    case "prepare" -> {
                        WorkerEvents.work(task);
                        yield XAResource.XA_RDONLY;
                    }
                    case "equals", "isSameRM", "setTransactionTimeout" -> proxy == arguments[0];
                    case "hashCode", "getTransactionTimeout" -> 0;
                    default -> null;
                });
    }
}
