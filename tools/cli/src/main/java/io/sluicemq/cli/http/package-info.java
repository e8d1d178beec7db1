/** The CLI's HTTP API client, its connection settings and its error reporting. */
package io.sluicemq.cli.http;
