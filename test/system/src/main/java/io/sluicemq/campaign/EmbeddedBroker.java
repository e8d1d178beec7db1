package io.sluicemq.campaign;

import io.sluicemq.api.admin.AddressView;
import io.sluicemq.broker.observe.metrics.BrokerCounters;
import io.sluicemq.server.AddressOptions;
import io.sluicemq.server.SluiceMQ;
import io.sluicemq.server.SluiceMQBuilder;
import io.sluicemq.server.config.StorageConfigKeys;
import io.sluicemq.testkit.FileTrees;
import io.sluicemq.testkit.PagingFault;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.UnaryOperator;

/** A SluiceMQ in this JVM, with a free port, a temporary data directory and a captured log. */
public final class EmbeddedBroker implements BrokerUnderTest {

    private final SluiceMQ broker;
    private final BrokerWarningLog log;
    private final Path data;

    private EmbeddedBroker(SluiceMQ broker, BrokerWarningLog log, Path data) {
        this.broker = broker;
        this.log = log;
        this.data = data;
    }

    /** Starts a broker that allows anonymous logins. */
    public static EmbeddedBroker start() {
        return start(builder -> builder.anonymousLogin(true));
    }

    public static EmbeddedBroker start(UnaryOperator<SluiceMQBuilder> settings) {
        try {
            Path data = Files.createTempDirectory("sluicemq-embedded-");
            BrokerWarningLog log = BrokerWarningLog.listen();
            return new EmbeddedBroker(settings.apply(SluiceMQ.builder().port(0).data(data)).start(), log, data);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Uses 4 MiB journal segments, so that a short-lived broker does not zero-fill 128 MiB at startup. */
    public static EmbeddedBroker startSmall(UnaryOperator<SluiceMQBuilder> settings) {
        return start(builder -> settings.apply(builder.storage(StorageConfigKeys.SEGMENT_SIZE, 4L << 20)));
    }

    public BrokerCounters counters() {
        return broker.counters();
    }

    /** Replaces all address settings. */
    public void addressSettings(List<AddressOptions> settings) {
        broker.addressSettings(settings);
    }

    /** Returns the state of an address. Takes 250 ms. */
    public AddressView address(String name) {
        return broker.addressStates().stream().filter(each -> each.address().equals(name)).findFirst().orElseThrow();
    }

    /** Lets the transient messages of an existing queue raise a memory alarm. */
    public PagingFault refusePaging(String queue) {
        return PagingFault.inject(broker, queue);
    }

    public long failedTasks() {
        return broker.failedTasks();
    }

    public BrokerWarningLog log() {
        return log;
    }

    @Override
    public String host() {
        return "127.0.0.1";
    }

    @Override
    public int port() {
        return broker.amqpPort();
    }

    @Override
    public String user() {
        return "guest";
    }

    @Override
    public String password() {
        return "guest";
    }

    @Override
    public String virtualHost() {
        return "/";
    }

    @Override
    public void close() {
        broker.close();
        log.close();
        try {
            FileTrees.delete(data);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public String toString() {
        return "an embedded SluiceMQ at " + describe();
    }
}
