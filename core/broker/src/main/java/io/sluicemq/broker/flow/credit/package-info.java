/** Producer credit: address capacity reserved before messages arrive, and revoked when other producers need it. */
@NullMarked
package io.sluicemq.broker.flow.credit;

import org.jspecify.annotations.NullMarked;
