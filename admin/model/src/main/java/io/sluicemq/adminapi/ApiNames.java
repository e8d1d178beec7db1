package io.sluicemq.adminapi;

/** The names on which the admin API and its clients agree, apart from paths and fields. */
public final class ApiNames {

    /** The file name of the admin socket in the data directory. */
    public static final String SOCKET_FILE = "admin.sock";

    /** The response header that names the shards that a result lacks, each with the reason. */
    public static final String PARTIAL_HEADER = "SluiceMQ-Partial";

    /** The query parameter that restricts a request to one shard. */
    public static final String SHARD_PARAMETER = "shard";

    private ApiNames() {}
}
