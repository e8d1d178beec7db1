/** Flow control: capacity accounting, and the gates at which blocked producers wait. */
package io.sluicemq.broker.capacity;
