/** Serves the web console, a browser application that uses only the HTTP API. */
package io.sluicemq.management.console;
