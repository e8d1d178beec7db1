/** Publishes events as ActiveMQ's advisories, Artemis' notifications and RabbitMQ's events. */
@NullMarked
package io.sluicemq.broker.admin.notification;

import org.jspecify.annotations.NullMarked;
