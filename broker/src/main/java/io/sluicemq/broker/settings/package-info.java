/** Address settings and policies: the limits and rules that apply to a queue, exchange or topic. */
package io.sluicemq.broker.settings;
