/** JUnit support for application tests: {@link io.sluicemq.junit.SluiceMQExtension}. */
package io.sluicemq.junit;
