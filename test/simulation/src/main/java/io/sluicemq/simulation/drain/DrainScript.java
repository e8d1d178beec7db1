package io.sluicemq.simulation.drain;

import static io.sluicemq.simulation.InvariantViolationError.unless;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.message.BodyStore;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.ClientProducer;
import io.sluicemq.simulation.drain.DrainPlan.Limit;
import io.sluicemq.simulation.drain.DrainPlan.Tenant;
import java.util.List;

/**
 * Sends a few jobs without confirms and exits, without a close command. The ledger expects every job that the broker has
 * read without returning an error.
 */
final class DrainScript extends ClientProducer {

    private boolean rejected;

    private DrainScript(DrainConnection connection) {
        super(connection.loop, connection.session.producers().inputReport(), FlowSupport.NONE);
    }

    static void run(DrainConnection connection, Tenant tenant, String queue, int jobs, DrainLedger ledger) {
        connection.write(() -> {
            DrainScript script = new DrainScript(connection);
            for (int i = 0; i < jobs; i++) {
                DrainJob job =
                        new DrainJob(ledger.nextId(), 0, 0, Math.min(tenant.jobBytes(), BodyStore.THRESHOLD_BYTES));
                connection.write(job.bodyBytes(), () -> {
                    if (script.publish(connection, job.toMessage("", queue, tenant.limit() != Limit.MEMORY, 0))) {
                        ledger.expect(job.id(), List.of(queue), false);
                    }
                });
            }
            connection.closeSocket();
        });
    }

    private boolean publish(DrainConnection connection, Message message) {
        rejected = false;
        connection.session.producers().inputReport().onPublished();
        control().beforePublish(message);
        control().afterPublish(message, connection.session.producers().publish(message, null, this), false);
        return !rejected;
    }

    @Override
    public void onRejected(BrokerError error) {
        unless(error instanceof BrokerError.AddressFull, "a script's publish was rejected: %s", error);
        rejected = true;
    }

    @Override
    public boolean isOpen() {
        return true;
    }

    @Override
    protected void afterParkedChanged() {
        // A script does not wait.
    }

    @Override
    public String description() {
        return "script";
    }
}
