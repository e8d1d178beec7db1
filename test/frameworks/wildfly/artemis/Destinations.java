import jakarta.ejb.Singleton;
import jakarta.jms.JMSDestinationDefinition;

/** Each server creates these destinations with management requests, so two of them find that they exist. */
@Singleton
@JMSDestinationDefinition(name = "java:/jms/tasks", destinationName = "tasks", interfaceName = "jakarta.jms.Queue",
        resourceAdapter = "artemis")
@JMSDestinationDefinition(name = "java:/jms/requests", destinationName = "requests", interfaceName = "jakarta.jms.Queue",
        resourceAdapter = "artemis")
@JMSDestinationDefinition(name = "java:/jms/results", destinationName = "results", interfaceName = "jakarta.jms.Queue",
        resourceAdapter = "artemis")
@JMSDestinationDefinition(name = "java:/jms/news", destinationName = "news", interfaceName = "jakarta.jms.Topic",
        resourceAdapter = "artemis")
public class Destinations {}
