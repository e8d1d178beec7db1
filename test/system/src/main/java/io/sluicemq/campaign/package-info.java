/** Long-running checks of a complete broker, and support classes shared with the interoperability tests. */
package io.sluicemq.campaign;
