/** Producer credit: address capacity reserved before messages arrive, and revoked when other producers need it. */
package io.sluicemq.broker.admission.credit;
