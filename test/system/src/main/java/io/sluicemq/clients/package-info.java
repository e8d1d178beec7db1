/** Loads client libraries that conflict with the class path, and adapts them to {@code jakarta.jms}. */
package io.sluicemq.clients;
