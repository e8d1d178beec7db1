/** Tests with the HornetQ and Artemis clients. */
package io.sluicemq.interop.core;
