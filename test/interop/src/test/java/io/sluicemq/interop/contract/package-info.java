/** The behavior that every protocol must provide, tested once for all real clients. */
package io.sluicemq.interop.contract;
