package io.sluicemq.crash.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;

class SoakLedgerTest {
    private final SoakLedger ledger = new SoakLedger();

    @Test
    void shouldMissOnlyConfirmedMessagesThatWereNotDelivered() {
        ledger.allocate(2);
        ledger.onConfirmed(ledger.allocate(3), 3);

        ledger.onAcknowledging(List.of(0, 2, 4));

        assertThat(ledger.missing().stream()).containsExactly(3);
    }

    @Test
    void shouldAcceptARedeliveryOnlyUntilItsAcknowledgementIsCommitted() {
        ledger.onConfirmed(ledger.allocate(2), 2);
        ledger.onAcknowledging(List.of(0));
        ledger.onAcknowledging(List.of(0));
        ledger.onCommitted(List.of(0));

        assertThat(ledger.consumed()).isOne();
        assertThatThrownBy(() -> ledger.onAcknowledging(List.of(0))).hasMessageContaining("delivered again");
        assertThatThrownBy(() -> ledger.onCommitted(List.of(1, 1))).hasMessageContaining("consumed twice");
        assertThatThrownBy(() -> ledger.onAcknowledging(List.of(2))).hasMessageContaining("never sent");
    }
}
