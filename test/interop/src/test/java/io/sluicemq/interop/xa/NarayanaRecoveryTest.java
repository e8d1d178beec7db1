package io.sluicemq.interop.xa;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.arjuna.ats.arjuna.common.ObjectStoreEnvironmentBean;
import com.arjuna.ats.arjuna.common.arjPropertyManager;
import com.arjuna.ats.arjuna.common.recoveryPropertyManager;
import com.arjuna.ats.arjuna.recovery.RecoveryManager;
import com.arjuna.ats.internal.arjuna.recovery.AtomicActionRecoveryModule;
import com.arjuna.ats.internal.jta.recovery.arjunacore.JTANodeNameXAResourceOrphanFilter;
import com.arjuna.ats.internal.jta.recovery.arjunacore.JTATransactionLogXAResourceOrphanFilter;
import com.arjuna.ats.internal.jta.recovery.arjunacore.XARecoveryModule;
import com.arjuna.ats.internal.jta.transaction.arjunacore.TransactionManagerImple;
import com.arjuna.ats.jta.common.jtaPropertyManager;
import com.arjuna.ats.jta.recovery.XAResourceRecoveryHelper;
import com.arjuna.common.internal.util.propertyservice.BeanPopulator;
import io.sluicemq.harness.BrokerProcess;
import io.sluicemq.interop.contract.XaClient;
import io.sluicemq.interop.contract.XaWorker;
import io.sluicemq.testkit.ChildJvm;
import jakarta.transaction.RollbackException;
import jakarta.transaction.TransactionManager;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.Statement;
import java.util.List;
import java.util.UUID;
import javax.sql.XAConnection;
import javax.transaction.xa.XAException;
import javax.transaction.xa.XAResource;
import javax.transaction.xa.Xid;
import org.h2.jdbcx.JdbcDataSource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Narayana commits across a broker process and H2. The broker is killed, and recovery must give one outcome. */
@Tag("full")
class NarayanaRecoveryTest {

    /** When the broker is killed. After a call, the transaction manager does not receive the response. */
    private enum Phase {
        BEFORE_END,
        BEFORE_PREPARE,
        AFTER_PREPARE,
        BEFORE_COMMIT,
        AFTER_COMMIT
    }

    private record RecoveryHelper(XAResource resource) implements XAResourceRecoveryHelper {
        @Override
        public boolean initialise(String parameter) {
            return true;
        }

        @Override
        public XAResource[] getXAResources() {
            return new XAResource[] {resource};
        }
    }

    private static RecoveryManager recovery;

    @TempDir
    Path data;

    private BrokerProcess broker;

    @BeforeAll
    static void configureNarayana(@TempDir Path log) throws Exception {
        arjPropertyManager.getObjectStoreEnvironmentBean().setObjectStoreDir(log.toString());
        for (String store : List.of("communicationStore", "stateStore")) {
            BeanPopulator.getNamedInstance(ObjectStoreEnvironmentBean.class, store).setObjectStoreDir(log.toString());
        }
        arjPropertyManager.getCoreEnvironmentBean().setNodeIdentifier("test");
        arjPropertyManager.getCoordinatorEnvironmentBean().setTransactionStatusManagerEnable(false);
        arjPropertyManager.getCoordinatorEnvironmentBean().setDefaultTimeout(0);
        var jta = jtaPropertyManager.getJTAEnvironmentBean();
        jta.setXaRecoveryNodes(List.of("test"));
        jta.setOrphanSafetyInterval(1);
        jta.setXaAssumeRecoveryComplete(true);
        jta.setXaResourceOrphanFilters(
                List.of(new JTATransactionLogXAResourceOrphanFilter(), new JTANodeNameXAResourceOrphanFilter()));
        var settings = recoveryPropertyManager.getRecoveryEnvironmentBean();
        settings.setRecoveryBackoffPeriod(1);
        settings.setRecoveryListener(false);
        settings.setRecoveryModuleClassNames(
                List.of(AtomicActionRecoveryModule.class.getName(), XARecoveryModule.class.getName()));
        recovery = RecoveryManager.manager(RecoveryManager.DIRECT_MANAGEMENT);
    }

    @AfterAll
    static void stopNarayana() {
        recovery.terminate();
    }

    @BeforeEach
    void startBroker() throws Exception {
        broker = BrokerProcess.serve(ChildJvm.newLog(), "--data", data.toString());
    }

    @AfterEach
    void stopBroker() throws Exception {
        broker.close();
    }

    @Test
    void shouldCommitABranchThatWasPreparedBeforeTheKill() throws Exception {
        run(XaClient.ARTEMIS, Phase.BEFORE_COMMIT);
    }

    @ParameterizedTest
    @EnumSource
    @Tag("extended")
    void shouldHaveOneOutcomeAfterAKillAtEachPhase(XaClient client) throws Exception {
        for (Phase phase : Phase.values()) {
            run(client, phase);
        }
    }

    private void run(XaClient client, Phase phase) throws Exception {
        boolean commits = phase == Phase.BEFORE_COMMIT || phase == Phase.AFTER_COMMIT;
        JdbcDataSource database = new JdbcDataSource();
        database.setURL("jdbc:h2:mem:" + UUID.randomUUID());
        XAConnection writer = database.getXAConnection();
        try (Connection reader = database.getConnection();
                Statement query = reader.createStatement();
                Statement update = writer.getConnection().createStatement()) {
            query.execute("create table orders (id int)");
            XaWorker worker = client.connect(broker.port());
            XaQueues.reset(broker.port(), worker);

            TransactionManager manager = new TransactionManagerImple();
            manager.begin();
            manager.getTransaction().enlistResource(writer.getXAResource());
            manager.getTransaction().enlistResource(new KillingResource(broker, phase, worker.resource));
            update.execute("insert into orders values (1)");
            XaQueues.process(worker);
            if (commits) {
                manager.commit();
            } else {
                assertThatThrownBy(manager::commit).isInstanceOf(RollbackException.class);
            }
            assertThat(broker.isAlive()).isFalse();
            worker.abandon();

            stopBroker();
            startBroker();
            recover(client, phase == Phase.AFTER_PREPARE || phase == Phase.BEFORE_COMMIT);
            assertThat(query.executeQuery("select * from orders").next()).as("%s", phase).isEqualTo(commits);
            XaQueues.assertReady(broker.port(), commits ? 0 : 1, commits ? 1 : 0);
        } finally {
            writer.close();
        }
    }

    private void recover(XaClient client, boolean inDoubt) throws Exception {
        try (XaWorker worker = client.connect(broker.port())) {
            assertThat(worker.inDoubt()).hasSize(inDoubt ? 1 : 0);
            if (inDoubt) {
                XaQueues.assertReady(broker.port(), 0, 0);
            }
            RecoveryHelper helper = new RecoveryHelper(worker.resource);
            XARecoveryModule module = XARecoveryModule.getRegisteredXARecoveryModule();
            module.addXAResourceRecoveryHelper(helper);
            recovery.scan();
            module.removeXAResourceRecoveryHelper(helper);
            assertThat(worker.inDoubt()).isEmpty();
        }
    }

    /** After the kill, calls fail at once instead of after the client's own timeouts. */
    private record KillingResource(BrokerProcess broker, Phase phase, XAResource target) implements XAResource {

        private void reach(Phase current) throws XAException {
            if (current == phase) {
                broker.kill();
            }
            requireBroker();
        }

        private void requireBroker() throws XAException {
            if (!broker.isAlive()) {
                throw new XAException(XAException.XAER_RMFAIL);
            }
        }

        @Override
        public void start(Xid xid, int flags) throws XAException {
            target.start(xid, flags);
        }

        @Override
        public void end(Xid xid, int flags) throws XAException {
            reach(Phase.BEFORE_END);
            target.end(xid, flags);
        }

        @Override
        public int prepare(Xid xid) throws XAException {
            reach(Phase.BEFORE_PREPARE);
            int vote = target.prepare(xid);
            reach(Phase.AFTER_PREPARE);
            return vote;
        }

        @Override
        public void commit(Xid xid, boolean onePhase) throws XAException {
            reach(Phase.BEFORE_COMMIT);
            target.commit(xid, onePhase);
            reach(Phase.AFTER_COMMIT);
        }

        @Override
        public void rollback(Xid xid) throws XAException {
            requireBroker();
            target.rollback(xid);
        }

        @Override
        public void forget(Xid xid) throws XAException {
            requireBroker();
            target.forget(xid);
        }

        @Override
        public Xid[] recover(int flags) throws XAException {
            return target.recover(flags);
        }

        @Override
        public boolean isSameRM(XAResource other) throws XAException {
            return target.isSameRM(other);
        }

        @Override
        public int getTransactionTimeout() throws XAException {
            return target.getTransactionTimeout();
        }

        @Override
        public boolean setTransactionTimeout(int seconds) throws XAException {
            return target.setTransactionTimeout(seconds);
        }
    }
}
