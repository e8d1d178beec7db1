/** JUnit support for application tests: {@link io.sluicemq.junit.SluiceMQExtension}. */
@NullMarked
package io.sluicemq.junit;

import org.jspecify.annotations.NullMarked;
