package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.JournaledTestBroker.persistent;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.placement.VirtualHostCopy;
import io.sluicemq.api.placement.VirtualHostCopy.State;
import io.sluicemq.api.placement.VirtualHostStore;
import io.sluicemq.api.session.XaId;
import io.sluicemq.api.session.XaResult;
import io.sluicemq.api.session.XaSession;
import io.sluicemq.broker.engine.JournaledTestBroker.Setup;
import io.sluicemq.broker.engine.TestBodies.Download;
import io.sluicemq.broker.engine.TestBodies.Upload;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A virtual host arrives with everything that survives a restart, and a crash never leaves half a copy in use. */
class HostMoveTest {

    private static final Setup SETUP = new Setup(2).withMemory(256 << 10);

    private JournaledTestBroker broker = JournaledTestBroker.open(SETUP);
    private TestClient client = broker.connect(1);

    /** The crash shows that the target has stored the copy. */
    private void move() {
        client.closes();
        broker = broker.moveToNewBroker().crashAndReopen();
        client = broker.connect(1);
    }

    private static VirtualHostStore storeOf(JournaledTestBroker broker) {
        return broker.engine.virtualHostStore(Runnable::run);
    }

    private void fill(List<String> texts) {
        client.declaresDurable("q", Map.of());
        texts.forEach(text -> client.publishesConfirmed(persistent("q", text)).result());
    }

    private List<String> drain() {
        List<String> texts = new ArrayList<>();
        for (Delivery next; (next = client.gets("q")) != null;) {
            texts.add(TestBroker.text(next));
            client.settles(next, Delivery.Outcome.ACCEPTED);
        }
        return texts;
    }

    private void expectOk(Consumer<Consumer<XaResult>> request) {
        assertThat(
                client.<XaResult.Code>asks(reply -> request.accept(result -> reply.onSuccess(result.code()))).result())
                .isEqualTo(XaResult.Code.XA_OK);
    }

    private List<byte[]> freezeAndExport() {
        client.closes();
        broker.await(storeOf(broker).freeze("/", 1));
        List<byte[]> pieces = new ArrayList<>();
        VirtualHostStore.Export export = storeOf(broker).export("/");
        broker.await(export.size());
        for (byte[] piece; (piece = broker.await(export.next())).length > 0;) {
            pieces.add(piece);
        }
        export.close();
        broker.settle();
        return pieces;
    }

    private static JournaledTestBroker emptyTarget() {
        JournaledTestBroker target = JournaledTestBroker.open(SETUP);
        target.await(storeOf(target).delete("/"));
        return target;
    }

    @Test
    @Tag("full")
    void shouldKeepTheOrderOfABacklogWithIndexBlocksAcrossTwoMoves() {
        List<String> texts = IntStream.range(0, 3000).mapToObj(i -> i + "x".repeat(i % 200)).toList();
        fill(texts);
        assertThat(broker.indexBlocks()).isPositive();

        move();
        move();

        assertThat(drain()).isEqualTo(texts);
    }

    @Test
    void shouldKeepALargeBodyThatTwoQueuesHold() {
        byte[] content = TestBodies.content(1, 400_000);
        for (String queue : List.of("q", "other")) {
            client.declaresDurable(queue, Map.of());
            client.binds("amq.fanout", queue);
        }
        var confirm = new TestBroker.RecordingCallback<Void>();
        Upload upload = new Upload(TestBroker.persistent("amq.fanout", "", ""), content, 3000,
                message -> client.publish(message, confirm));
        client.does(() -> upload.start(client));
        confirm.result();

        move();

        for (String queue : List.of("q", "other")) {
            Message message = client.gets(queue).message();
            Download download = client.<Download>asks(reply -> reply.onSuccess(new Download(client, message))).result();
            client.does(download::onReadable);
            assertThat(download.bytes()).isEqualTo(content);
        }
    }

    @Test
    void shouldCommitAPreparedBranchOnTheTarget() {
        fill(List.of("before"));
        XaId xid = XaId.parse("1-aa-01");
        XaSession first = client.client.openXa();
        expectOk(done -> first.start(xid, XaSession.StartMode.NEW, 0, done));
        client.does(() -> first.publish(xid, persistent("q", "prepared")));
        expectOk(done -> first.end(xid, XaSession.EndMode.SUCCESS, done));
        expectOk(done -> first.prepare(xid, done));

        move();

        assertThat(drain()).containsExactly("before");
        XaSession second = client.client.openXa();
        expectOk(done -> second.commit(xid, false, done));
        assertThat(drain()).containsExactly("prepared");
    }

    @Test
    void shouldKeepTheMarkAndTheMessagesInDoubtOfALink() {
        fill(List.of("sent", "unsent"));
        TestLinkConsumer.numbered(client, "b", 1).resolves(0).result();
        new TestInboundSequence(client, "link").publishes(5).result();

        move();

        assertThat(new TestInboundSequence(client, "link").mark()).isEqualTo(5);
        assertThat(drain()).startsWith("unsent").doesNotContain("sent").hasSize(2);
    }

    @Test
    void shouldStayFrozenAcrossACrashUntilItIsActivated() {
        fill(List.of("kept"));
        client.publishes(TestBroker.message("", "q", "transient"));
        assertThat(broker.await(storeOf(broker).measure("/")).nonPersistentMessages()).isEqualTo(1);
        freezeAndExport();

        broker = broker.crashAndReopen();

        assertThat(storeOf(broker).copies()).containsEntry("/", new VirtualHostCopy(State.FROZEN, 0, 1));
        assertThat(broker.queue("q").isFrozen()).isTrue();
        broker.await(storeOf(broker).activate("/", 2));
        client = broker.connect(1);
        assertThat(drain()).containsExactly("kept");
    }

    @Test
    void shouldLeaveNothingOfAnImportThatWasNotFinished() {
        fill(List.of("a", "b"));
        List<byte[]> pieces = freezeAndExport();
        JournaledTestBroker target = emptyTarget();
        VirtualHostStore.Import copy = storeOf(target).beginImport("/", 1, 1);
        pieces.forEach(piece -> target.await(copy.write(piece)));

        copy.close();

        assertThatThrownBy(() -> target.await(copy.finish())).hasCauseInstanceOf(IllegalStateException.class);
        assertThat(storeOf(target).copies()).isEmpty();
        assertThat(target.crashAndReopen().queues()).isEmpty();
    }

    @Test
    void shouldRefuseACorruptExport() {
        fill(List.of("a"));
        byte[] piece = freezeAndExport().getFirst();
        piece[piece.length - Integer.BYTES - 1] ^= 1; // the checksum
        JournaledTestBroker target = emptyTarget();
        VirtualHostStore.Import copy = storeOf(target).beginImport("/", 1, 1);

        assertThatThrownBy(() -> target.await(copy.write(piece))).hasCauseInstanceOf(IllegalStateException.class);
        assertThatThrownBy(() -> target.await(copy.finish())).hasCauseInstanceOf(IllegalStateException.class);
    }

    @Test
    void shouldRefuseToImportOverAnExistingVirtualHost() {
        assertThatThrownBy(() -> storeOf(broker).beginImport("/", 1, 1)).isInstanceOf(IllegalStateException.class);
    }

    @Test
    void shouldForgetThePlacementOfADeletedCopy() {
        fill(List.of("a"));
        move();
        client.closes();

        broker.await(storeOf(broker).delete("/"));

        assertThat(broker.crashAndReopen().store.placements()).isEmpty();
    }
}
