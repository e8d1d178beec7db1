package io.sluicemq.testkit;

import static io.sluicemq.testkit.PagingFault.field;
import static io.sluicemq.testkit.PagingFault.get;

import io.sluicemq.base.Loop;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.base.resource.Share;
import java.util.HashSet;

/**
 * Stalls one user's conversions of large bodies once they have reserved their memory, as a slow disk would. They keep
 * the memory until their consumers end.
 */
public final class ConversionFault {

    private ConversionFault() {}

    /** @param broker a running {@code SluiceMQ} without a conversion in progress */
    public static void inject(Object broker, String user) {
        Object engine = get(get(get(broker, "runtime"), "serving"), "engine");
        for (Object context : (Object[]) get(engine, "contexts")) {
            PagingFault.runOn((Loop) get(context, "loop"),
                    () -> set(get(get(get(context, "storage"), "bodies"), "conversions"), "running",
                            new StallingSet(user)));
        }
    }

    private static void set(Object owner, String name, Object value) {
        try {
            field(owner, name).set(owner, value);
        } catch (IllegalAccessException e) {
            throw new IllegalStateException(e);
        }
    }

    /** The scheduler adds a request to this set just before it starts the conversion. */
    private static final class StallingSet extends HashSet<Object> {
        private static final long serialVersionUID = 1;

        private final String user;

        StallingSet(String user) {
            this.user = user;
        }

        @Override
        public boolean add(Object request) {
            if (((Share) get(request, "share")).holder().enclosing(Holder.Kind.USER).name().equals(user)) {
                set(request, "onGranted", (Runnable) () -> {});
            }
            return super.add(request);
        }
    }
}
