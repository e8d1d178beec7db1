/** Raw-socket clients that simulate broken and malicious peers, and a frame fuzzer. */
package io.sluicemq.hostile;
