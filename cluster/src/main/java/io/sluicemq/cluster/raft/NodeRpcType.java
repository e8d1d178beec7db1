package io.sluicemq.cluster.raft;

import org.apache.ratis.conf.Parameters;
import org.apache.ratis.rpc.RpcFactory;
import org.apache.ratis.rpc.RpcType;

/** Selects {@link RaftTransport}. Ratis instantiates this class by name. */
public final class NodeRpcType implements RpcType {
    static final String TRANSPORT = "sluicemq.transport";

    @Override
    public String name() {
        return NodeRpcType.class.getName();
    }

    @Override
    public RpcFactory newFactory(Parameters parameters) {
        return parameters.getNonNull(TRANSPORT, RaftTransport.class);
    }
}
