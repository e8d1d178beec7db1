package io.sluicemq.interop.contract;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.TestTemplate;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Marks a test that runs for every {@link ContractClient} that supports the feature. The first parameter is a
 * {@link ContractFixture}. The test runs for every combination of its other parameters, which are enums or booleans. A
 * parameter of type {@link ContractClient} is the second client of a pair.
 */
@TestTemplate
@ExtendWith(ContractExtension.class)
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
@interface Contract {
    ContractFeature value();
}
