package io.sluicemq.peers;

import java.util.Map;

/** One run of a program on one broker, whose observations are named fields. Brackets in a name identify an item. */
interface SurfaceRun {

    /** The field with the status or the type of exception. It starts with {@link #OK} unless the step was refused. */
    String OUTCOME = "outcome";
    String OK = "ok";
    /** The field with the text of an error. */
    String REASON = "reason";

    /** Performs a step, and returns the response. */
    Map<String, String> perform(WireStep step) throws Exception;

    /** Returns what the broker shows after the step. It changes nothing, so the caller can repeat it. */
    Map<String, String> observe(WireStep step) throws Exception;

    /** Returns whether an observed field can reach its value after the response, as the depth of a queue can. */
    boolean isEventual(WireStep step, String field);

    /** Returns whether SluiceMQ may have this field although RabbitMQ lacks it. */
    boolean mayAdd(String field);

    void close() throws Exception;
}
