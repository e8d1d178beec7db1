package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.JournaledTestBroker.persistent;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.consumer.ConsumerOperations.ReplyAddress;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.session.XaId;
import io.sluicemq.api.session.XaResult;
import io.sluicemq.api.session.XaResult.Code;
import io.sluicemq.api.session.XaSession;
import io.sluicemq.api.session.XaSession.EndMode;
import io.sluicemq.api.session.XaSession.StartMode;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.broker.engine.JournaledTestBroker.Setup;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import java.util.Map;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A direct reply has no queue, but follows the outcome of its transaction like any other message. */
class TransactedReplyTest {

    private static final XaId XID = XaId.parse("1-aa-01");
    private static final int MEMORY_BYTES = 4 << 20;

    private final JournaledTestBroker broker = JournaledTestBroker.open(new Setup(2).withMemory(MEMORY_BYTES));
    private final TestClient requester = broker.connect(0);
    private final TestClient responder = broker.connect(1);
    private final TestConsumer replies = new TestConsumer(requester);
    private final ReplyAddress address =
            requester.loop.call(() -> requester.client.consumers().openReplyAddress(replies));
    private final BrokerSession.Transaction transaction = responder.client.beginTransaction();
    private final XaSession xa = responder.client.openXa();

    private Message reply(String text) {
        return TestBroker.message("", address.name(), text);
    }

    private void request(Consumer<Consumer<XaResult>> request) {
        assertThat(responder.<XaResult>asks(done -> request.accept(done::onSuccess)).result().code())
                .isEqualTo(Code.XA_OK);
    }

    private void assertReceived(String... texts) {
        assertThat(replies.texts()).containsExactly(texts);
        requester.does(address::close);
        assertThat(broker.messageBytes()).isZero();
    }

    @Test
    void shouldWithdrawAReplyOnRollback() {
        responder.does(() -> transaction.publish(reply("withdrawn")));
        assertThat(broker.messageBytes()).isEqualTo(reply("withdrawn").sizeBytes());
        responder.does(transaction::rollback);
        responder.asks(transaction::commit).result();
        assertReceived();
    }

    @Test
    void shouldSendRepliesInOrderOnceTheCommitIsDurable() {
        responder.declaresDurable("q", Map.of());
        responder.does(() -> {
            transaction.publish(reply("1"));
            transaction.publish(persistent("q", "m"));
            transaction.publish(reply("2"));
        });
        broker.pauseDisk();
        RecordingCallback<Void> commit = responder.asks(transaction::commit);
        assertThat(replies.texts()).isEmpty();
        broker.resumeDisk();
        commit.result();
        responder.<Long>asks(done -> responder.client.topology().deleteQueue("q", false, false, done)).result();
        assertReceived("1", "2");
    }

    @Test
    void shouldWithdrawAReplyWhenAQueueRejectsTheCommit() {
        responder.declares("q", Map.of("x-max-length", 0, "x-overflow", "reject-publish"));
        responder.does(() -> {
            transaction.publish(reply("withdrawn"));
            transaction.publish(TestBroker.message("", "q", "m"));
        });
        responder.asks(transaction::commit).error();
        assertReceived();
    }

    @Test
    void shouldFailATransactionWhoseRepliesExceedItsMemory() {
        String large = "r".repeat(MEMORY_BYTES / 32);
        for (int i = 0; i < 32; i++) {
            responder.does(() -> transaction.publish(reply(large)));
            assertThat(broker.messageBytes()).isLessThanOrEqualTo(MEMORY_BYTES / 2 + reply(large).sizeBytes());
        }
        assertThat(responder.asks(transaction::commit).error()).isInstanceOf(BrokerError.LimitReached.class);
        assertReceived();
    }

    @ParameterizedTest
    @CsvSource({"true,true", "true,false", "false,true", "false,false"})
    void shouldFollowTheOutcomeOfAnXaBranch(boolean prepare, boolean commit) {
        request(done -> xa.start(XID, StartMode.NEW, 0, done));
        responder.does(() -> xa.publish(XID, reply("r")));
        request(done -> xa.end(XID, EndMode.SUCCESS, done));
        if (prepare) {
            request(done -> xa.prepare(XID, done));
            assertThat(broker.engine.context(0).memory().budget().of(Resource.XA_MEMORY).used()).isPositive();
        }
        assertThat(replies.texts()).isEmpty();
        assertThat(broker.messageBytes()).isEqualTo(reply("r").sizeBytes() + 2048); // the reply and the branch
        if (commit) {
            request(done -> xa.commit(XID, !prepare, done));
            assertReceived("r");
        } else {
            request(done -> xa.rollback(XID, done));
            assertReceived();
        }
    }

    /** The requester's address ends with its connection, so the reply has no recipient after a restart. */
    @Test
    void shouldCountTheRepliesOfABranchThatCommitsAfterARestart() {
        request(done -> xa.start(XID, StartMode.NEW, 0, done));
        responder.does(() -> xa.publish(XID, reply("r")));
        request(done -> xa.end(XID, EndMode.SUCCESS, done));
        request(done -> xa.prepare(XID, done));

        JournaledTestBroker restarted = broker.crashAndReopen();
        TestClient manager = restarted.connect(0);
        assertThat(manager.<XaResult>asks(done -> manager.client.openXa().commit(XID, false, done::onSuccess))
                .result().code()).isEqualTo(Code.XA_OK);

        assertThat(restarted.counters().get(Counter.DROPPED_REPLIES)).isOne();
    }

    @Test
    void shouldDropAReplyOutsideAnXaBranch() {
        responder.does(() -> xa.publish(XID, reply("dropped")));
        assertReceived();
    }
}
