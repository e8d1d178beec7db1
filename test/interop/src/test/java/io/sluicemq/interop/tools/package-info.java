/** Tests with non-Java clients, run as child processes and skipped if not installed. */
package io.sluicemq.interop.tools;
