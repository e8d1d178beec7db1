package io.sluicemq.cli.bench;

/** The protocol and client library used by a benchmark. */
public enum WireProtocol {
    /** AMQP 0-9-1 with the RabbitMQ Java client. */
    AMQP091 {
        @Override
        public LoadClient open(BenchPlan plan, FirstFailure failure) throws BenchFailure {
            return new AmqpClient(plan, failure);
        }
    },
    /** AMQP 1.0 with Qpid JMS. */
    AMQP10 {
        @Override
        public LoadClient open(BenchPlan plan, FirstFailure failure) throws BenchFailure {
            return new JmsClient(plan, failure);
        }
    };

    public abstract LoadClient open(BenchPlan plan, FirstFailure failure) throws BenchFailure;
}
