/** The CLI's HTTP API client, its connection settings and its error reporting. */
@NullMarked
package io.sluicemq.cli.http;

import org.jspecify.annotations.NullMarked;
