package io.sluicemq.cluster;

import io.sluicemq.cluster.storage.MemberFiles;
import java.nio.file.Path;

/** Inspects a data directory without loading Ratis. */
public final class ClusterDirectory {
    private ClusterDirectory() {}

    /** Returns whether the directory belongs to a cluster, even if its files are corrupt. */
    public static boolean isMember(Path data) {
        return new MemberFiles(data).hasClusterState();
    }
}
