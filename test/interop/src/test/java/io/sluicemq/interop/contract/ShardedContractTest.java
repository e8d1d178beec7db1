package io.sluicemq.interop.contract;

import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;

/** The contracts that depend most on the handover between shards. {@code -Dcontract.shards=true} runs all that way. */
@Tag("full")
class ShardedContractTest {

    @Nested
    class Permissions extends PermissionContractTest {}

    @Nested
    class Xa extends XaContractTest {}

    @Nested
    @Tag("extended")
    class FullAddresses extends FullAddressContractTest {}
}
