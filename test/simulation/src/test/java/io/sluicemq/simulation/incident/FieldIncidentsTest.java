package io.sluicemq.simulation.incident;

import io.sluicemq.api.diagnosis.IncidentCause;
import io.sluicemq.broker.settings.AddressConfigKeys;
import io.sluicemq.broker.settings.AddressFullPolicy;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** These incidents combine several broker features. Each expects the first cause that an operator would accept. */
@Tag("extended")
class FieldIncidentsTest {

    private static final String DEAD_LETTER_EXCHANGE = "x-dead-letter-exchange";
    private static final String DEAD_LETTER_KEY = "x-dead-letter-routing-key";
    private static final String MESSAGE_TTL = "x-message-ttl";

    private final Scenario s = new Scenario();

    @Test
    void shouldReportTheStalledConsumerOfAFullDivertTarget() {
        s.queue("trades");
        s.queue("compliance");
        s.limit("compliance", 300, AddressFullPolicy.BLOCK);
        s.divert("compliance-copy", "trades", "compliance");
        s.producer("trading-desk", "", "trades").rate(10);
        s.consumer("settlement", "trades");
        ScenarioConsumer archiver = s.consumer("archiver", "compliance");
        s.runHealthy(30);
        // The copies reach the limit after 30 seconds, although the consumer of the original queue is healthy.
        archiver.hang();
        s.run(120);
        s.expect("compliance", IncidentCause.STALLED_CONSUMER).mentions("archiver");
        s.followAdvice();
    }

    @Test
    void shouldReportUnroutedMessagesBehindAnExchangeToExchangeBinding() {
        s.exchange("events", "topic");
        s.exchange("logistics", "topic");
        s.bindExchange("events", "logistics", "parcel.#");
        s.queue("tracking");
        s.queue("refunds");
        s.bind("logistics", "tracking", "parcel.scanned");
        s.bind("logistics", "refunds", "parcel.returned");
        s.producer("scanner", "events", "parcel.scanned").rate(20);
        s.producer("returns-desk", "events", "parcel.returned").rate(4);
        s.consumer("tracker", "tracking");
        s.consumer("refunder", "refunds");
        s.runHealthy(30);
        // The key still matches at the first exchange, and five of six messages still reach a queue.
        s.unbind("logistics", "refunds", "parcel.returned");
        s.run(120);
        s.expect("events", IncidentCause.UNROUTED).mentions("returns-desk", "parcel.returned");
        s.followAdvice();
    }

    @Test
    void shouldReportTheFullQueueThatBlocksAForwardingStreamReader() {
        s.stream("changes");
        s.queue("warehouse-rows");
        s.limit("warehouse-rows", 200, AddressFullPolicy.BLOCK);
        s.producer("change-capture", "", "changes").rate(15).persistent();
        s.consumer("cache-invalidator", "changes");
        s.consumer("row-mapper", "changes").forwardsTo("", "warehouse-rows");
        ScenarioConsumer loader = s.consumer("warehouse-loader", "warehouse-rows").rate(40);
        s.runHealthy(30);
        // The queue is full after 17 seconds. The mapper then lags only because its publishes are blocked.
        loader.rate(3);
        s.run(150);
        s.expect("warehouse-rows", IncidentCause.TOO_FEW_CONSUMERS);
        s.followAdvice();
    }

    @Test
    void shouldReportThePausedQueueThatDropsDelayedMessages() {
        s.exchange("scheduled", "x-delayed-message", "x-delayed-type", "direct");
        s.queue("notifications");
        s.bind("scheduled", "notifications", "push");
        s.limit("notifications", 250, AddressFullPolicy.DROP);
        s.producer("campaigns", "scheduled", "push").rate(8).delay(10_000);
        s.consumer("push-gateway", "notifications");
        s.runHealthy(30);
        // The queue is full after 32 seconds, while the producer still receives its confirms.
        s.pause("notifications");
        s.run(120);
        s.expect("notifications", IncidentCause.PAUSED);
        s.followAdvice();
    }

    @Test
    void shouldReportRejectedMessagesThatReturnThroughARetryQueueWithoutALimit() {
        s.exchange("outbound", "direct");
        s.exchange("retries", "fanout");
        s.queue("webhooks", DEAD_LETTER_EXCHANGE, "retries");
        s.queue("backoff", MESSAGE_TTL, 10_000, DEAD_LETTER_EXCHANGE, "outbound", DEAD_LETTER_KEY, "webhook");
        s.bind("outbound", "webhooks", "webhook");
        s.bind("retries", "backoff", "");
        s.producer("order-service", "outbound", "webhook").rate(6);
        ScenarioConsumer sender = s.consumer("http-sender", "webhooks").rate(50);
        s.runHealthy(30);
        // The cycle gains 1.5 messages per second, so the retries soon outnumber the new messages.
        sender.rejects(0.25);
        s.run(150);
        s.expect("webhooks", IncidentCause.RETRY_CYCLE, IncidentCause.REJECTIONS).mentions("http-sender");
        s.followAdvice();
    }

    @Test
    void shouldReportTheMissingConsumerAtTheEndOfADeadLetterChain() {
        s.queue("cancellations");
        s.limit("cancellations", 150, AddressFullPolicy.BLOCK);
        s.queue("grace-period", MESSAGE_TTL, 10_000, DEAD_LETTER_EXCHANGE, "", DEAD_LETTER_KEY, "cancellations");
        s.queue("reservations", MESSAGE_TTL, 5_000, DEAD_LETTER_EXCHANGE, "", DEAD_LETTER_KEY, "grace-period");
        s.producer("box-office", "", "reservations").rate(6).persistent();
        ScenarioConsumer releaser = s.consumer("seat-releaser", "cancellations");
        s.runHealthy(30);
        // No queue of the chain has a consumer now, but the first two are timers and never had one.
        releaser.leave();
        s.run(120);
        s.expect("cancellations", IncidentCause.NO_CONSUMER);
        s.followAdvice();
    }

    @Test
    void shouldReportADispatchRateLimitThatAWildcardAppliesToABusyQueue() {
        s.queue("mail.newsletters");
        s.queue("mail.receipts", MESSAGE_TTL, 45_000);
        s.producer("marketing", "", "mail.newsletters").rate(2);
        s.producer("checkout", "", "mail.receipts").rate(18);
        s.consumer("newsletter-sender", "mail.newsletters");
        s.consumer("receipt-sender-1", "mail.receipts").rate(20);
        s.consumer("receipt-sender-2", "mail.receipts").rate(20);
        s.runHealthy(30);
        // The limit suits the newsletters, but the receipts begin to expire after about a minute.
        s.set("mail.#", AddressConfigKeys.MAX_DISPATCH_RATE, 5L);
        s.run(130);
        s.expect("mail.receipts", IncidentCause.RATE_LIMIT);
        s.followAdvice();
    }

    @Test
    void shouldReportABusyGroupWhenAProducerSetsAConstantGroupId() {
        s.queue("meter-readings");
        s.limit("meter-readings", 600, AddressFullPolicy.RING);
        ScenarioProducer collector = s.producer("collector", "", "meter-readings").rate(18).groups(80);
        for (int i = 1; i <= 4; i++) {
            s.consumer("aggregator-" + i, "meter-readings").rate(10);
        }
        s.runHealthy(30);
        // The consumers have a capacity of 40 messages per second, but one group can use only 10.
        collector.groups(1);
        s.run(140);
        s.expect("meter-readings", IncidentCause.BUSY_GROUP);
        s.followAdvice();
    }

    @Test
    void shouldReportASlowConsumerWithAnUnlimitedPrefetchBesideIdleConsumers() {
        s.queue("thumbnails");
        s.producer("gallery", "", "thumbnails").rate(15);
        s.consumer("resizer-1", "thumbnails").prefetch(0).rate(15);
        ScenarioConsumer degraded = s.consumer("resizer-2", "thumbnails").prefetch(0).rate(15);
        s.consumer("resizer-3", "thumbnails").prefetch(0).rate(15);
        s.runHealthy(30);
        // The consumer still receives five messages per second, so the whole backlog is in flight and none is ready.
        degraded.rate(0.5);
        s.run(150);
        s.expect("thumbnails", IncidentCause.LARGE_PREFETCH).mentions("resizer-2");
        s.followAdvice();
    }

    @Test
    void shouldReportATimeToLiveThatIsTooShortForTheBatchesOfOneSubscription() {
        s.subscription("storefront", "inventory");
        s.subscription("search-index", "inventory");
        ScenarioProducer exporter = s.producer("stock-exporter", "amq.topic", "inventory").rate(0).bursts(120, 30);
        s.consumer("storefront-updater", "storefront");
        s.consumer("indexer", "search-index").prefetch(5).rate(10);
        s.runHealthy(30);
        // The indexer needs 12 of every 30 seconds for a batch, so about two thirds of each batch now expire.
        exporter.timeToLive(3_000);
        s.run(135);
        s.expect("search-index", IncidentCause.LOW_LIMIT);
        s.followAdvice();
    }

    @Test
    void shouldReportTheSlowConsumerWhoseSelectedMessagesFillASharedQueue() {
        s.queue("claims");
        s.limit("claims", 240, AddressFullPolicy.BLOCK);
        s.producer("claims-portal", "", "claims").rate(20);
        s.consumer("auto-approver-1", "claims").selects("amount < 1000", id -> id % 4 != 0);
        s.consumer("auto-approver-2", "claims").selects("amount < 1000", id -> id % 4 != 0);
        ScenarioConsumer scorer =
                s.consumer("fraud-scorer", "claims").selects("amount >= 1000", id -> id % 4 == 0).rate(12);
        s.runHealthy(30);
        // The scorer receives five messages per second, so its backlog blocks all claims after a minute.
        scorer.rate(1);
        s.run(160);
        s.expect("claims", IncidentCause.TOO_FEW_CONSUMERS, IncidentCause.SINGLE_CONSUMER).mentions("fraud-scorer");
        s.followAdvice();
    }

    // ---- These flows are healthy, although they look suspicious.

    @Test
    void shouldReportNoIncidentWhenTransientFailuresSucceedAfterARedeliveryDelay() {
        s.queue("balance-updates");
        s.set("balance-updates", AddressConfigKeys.REDELIVERY_DELAY, Duration.ofSeconds(3));
        s.set("balance-updates", AddressConfigKeys.MAX_DELIVERY_ATTEMPTS, 10);
        s.producer("wallet", "", "balance-updates").rate(20);
        // Optimistic locking fails some updates twice, but every update succeeds within seconds.
        s.consumer("balance-writer-1", "balance-updates").rate(25).requeues(0.08, 2);
        s.consumer("balance-writer-2", "balance-updates").rate(25).requeues(0.08, 2);
        s.runHealthy(240);
    }

    @Test
    void shouldReportNoIncidentWhileANewStreamReaderReplaysFromTheFirstOffset() {
        s.stream("account-events");
        s.producer("accounts", "", "account-events").rate(10).persistent();
        s.consumer("live-projection", "account-events");
        s.runHealthy(180);
        // The new reader starts with a lag of 1,800 messages and reaches the end of the stream after 90 seconds.
        s.consumer("rebuilt-projection", "account-events").rate(30);
        s.runHealthy(150);
    }

    @Test
    void shouldReportNoIncidentWhileADelayedExchangeAccumulatesMessagesThatAreNotDue() {
        s.exchange("follow-ups", "x-delayed-message", "x-delayed-type", "direct");
        s.queue("surveys");
        s.bind("follow-ups", "surveys", "survey");
        // The consumer receives nothing for 150 seconds, and 1,200 messages wait for their delay from then on.
        s.producer("support-desk", "follow-ups", "survey").rate(8).delay(150_000);
        s.consumer("survey-sender", "surveys").rate(20);
        s.runHealthy(300);
    }
}
