package io.sluicemq.campaign.permissions;

import java.util.LinkedHashMap;
import java.util.Map;

/** One user's connection over one protocol, and the operations that it can try. */
abstract class PermissionClient {

    /** Throws if the broker refuses it. */
    interface Operation {
        void run() throws Exception;
    }

    /** The most messages that one operation receives. */
    static final int BATCH = 8;

    final String protocol;
    final PermissionRound round;
    final PermissionModel model;
    final ModelUser user;
    final Map<String, Operation> operations = new LinkedHashMap<>();

    PermissionClient(String protocol, PermissionRound round, ModelUser user) {
        this.protocol = protocol;
        this.round = round;
        this.model = round.model;
        this.user = user;
    }

    /** Opens whatever is not open, which after a refusal may be a channel or the connection. */
    abstract void connect() throws Exception;

    /** Checks the messages that are waiting for this client's consumers. */
    void drain() throws Exception {}

    abstract void close() throws Exception;

    void check(boolean allowed, PermissionModel.Violation kind, String request) {
        model.check(allowed, kind, user.name() + " " + request);
    }

    void found(String name) {
        check(model.mayFind(user, name), PermissionModel.Violation.LIST, "found '" + name + "'");
    }
}
