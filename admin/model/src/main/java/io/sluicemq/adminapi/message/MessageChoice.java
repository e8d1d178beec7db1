package io.sluicemq.adminapi.message;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** The fields with which a request chooses messages of a queue. Each is null if it does not restrict the choice. */
public interface MessageChoice {

    @Nullable
    String selector();

    @Nullable
    List<String> ids();

    @Nullable
    List<String> states();
}
