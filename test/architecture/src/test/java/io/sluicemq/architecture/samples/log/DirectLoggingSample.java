package io.sluicemq.architecture.samples.log;

import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

class DirectLoggingSample {
    private static final Logger LOG = LoggerFactory.getLogger(DirectLoggingSample.class);

    void withAnId() {
        SampleLogEvent.SOMEWHERE.log(LOG);
        LOG.debug("for whoever looks for it");
    }

    void without(RuntimeException e) {
        LOG.warn("once");
        LOG.error("with a trace", e);
        LOG.atInfo().setMessage("by the other way").log();
    }

    Consumer<String> later() {
        return LOG::info;
    }
}
