/** Real clients against the nodes of a cluster. */
package io.sluicemq.interop.cluster;
