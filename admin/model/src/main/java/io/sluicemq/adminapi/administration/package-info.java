/** The broker, its cluster and shards, its users and its settings in the admin API. */
@NullMarked
package io.sluicemq.adminapi.administration;

import org.jspecify.annotations.NullMarked;
