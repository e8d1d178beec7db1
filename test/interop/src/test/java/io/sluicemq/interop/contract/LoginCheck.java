package io.sluicemq.interop.contract;

import java.util.UUID;

/** Shows that credentials work. */
final class LoginCheck {

    private LoginCheck() {}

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
