package io.sluicemq.metadata.store;

import io.sluicemq.metadata.Metadata;
import io.sluicemq.metadata.users.UsersFile;
import io.sluicemq.metadata.users.UsersFileContents;
import io.sluicemq.shard.catalog.CatalogEdit;
import io.sluicemq.shard.catalog.LocalShard;
import java.util.List;
import java.util.function.Consumer;

/** The copies of the settings and users that a shard keeps besides its catalog. Thread-safe. */
public interface ShardFiles {

    void write(Metadata metadata);

    /** Passes what an operator has changed in the users file to {@code store}, if there is anything. */
    default void collectEdits(LocalShard state, Consumer<List<CatalogEdit>> store) {}

    /** Returns copies that an operator cannot edit, such as the documents of a cluster. */
    static ShardFiles readOnly(DocumentStore documents) {
        return metadata -> {
            documents.copy(DocumentStore.SETTINGS, metadata.stored().text());
            documents.copy(DocumentStore.USERS, usersText(metadata));
        };
    }

    /** Returns an empty text if no user has ever been stored. */
    static String usersText(Metadata metadata) {
        return metadata.users() instanceof UsersFileContents users ? UsersFile.text(users) : "";
    }
}
