package io.sluicemq.cli.bench;

/** The protocol and client library used by a benchmark. */
public enum BenchmarkProtocol {
    /** AMQP 0-9-1 with the RabbitMQ Java client. */
    AMQP091 {
        @Override
        public LoadGeneratorClient open(BenchmarkConfig plan, FirstFailureRecorder failure) throws BenchmarkException {
            return new Amqp091LoadClient(plan, failure);
        }
    },
    /** AMQP 1.0 with Qpid JMS. */
    AMQP10 {
        @Override
        public LoadGeneratorClient open(BenchmarkConfig plan, FirstFailureRecorder failure) throws BenchmarkException {
            return new JmsLoadClient(plan, failure);
        }
    };

    public abstract LoadGeneratorClient open(BenchmarkConfig plan, FirstFailureRecorder failure)
            throws BenchmarkException;
}
