package io.sluicemq.interop.contract;

import java.util.List;
import java.util.UUID;
import java.util.stream.Stream;

/** Shows that credentials work. */
public final class LoginCheck {

    private LoginCheck() {}

    /** Returns the names of all clients of the contract suite. */
    public static List<String> clients() {
        return Stream.of(ContractClient.values()).map(ContractClient::name).toList();
    }

    public static void exchangeMessage(String client, int port, String user, String password) throws Exception {
        exchangeMessage(ContractClient.valueOf(client), port, user, password);
    }

    /** Logs in, sends a message to a new temporary queue and receives it. */
    static void exchangeMessage(ContractClient client, int port, String user, String password) throws Exception {
        ContractConnection connection = client.driver
                .connect(new ContractDriver.Settings(port, user, password, "client" + UUID.randomUUID(), true));
        try {
            ContractSession session = connection.session();
            ContractDestination queue = session.temporaryQueue();
            session.send(queue, "hello");
            session.consume(queue).take("hello");
        } finally {
            connection.close();
        }
    }
}
