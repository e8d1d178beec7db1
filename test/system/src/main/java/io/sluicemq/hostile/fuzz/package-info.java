/** Coverage-guided fuzzing of the network decoders with Jazzer. */
package io.sluicemq.hostile.fuzz;
