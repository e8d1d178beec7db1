/** Fixtures, recorders and annotations shared by the interoperability tests. */
package io.sluicemq.interop.lab;
