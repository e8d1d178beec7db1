import jakarta.annotation.PostConstruct;
import jakarta.ejb.EJB;
import jakarta.ejb.Singleton;
import jakarta.ejb.Startup;

@Singleton
@Startup
public class Commands {
    @EJB
    Sender sender;

    @PostConstruct
    void start() {
        new Thread(() -> WorkerEvents.serveCommands(
                id -> sender.send(Jndi.lookUp("jms/tasks"), id), id -> sender.send(Jndi.lookUp("jms/news"), id), sender::call)).start();
    }
}
