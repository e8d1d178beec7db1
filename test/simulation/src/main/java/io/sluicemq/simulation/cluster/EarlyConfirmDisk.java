package io.sluicemq.simulation.cluster;

import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.concurrent.CompletableFuture;

/** Reports the journal's batches as written before they are committed. */
final class EarlyConfirmDisk extends ForwardingDisk {
    EarlyConfirmDisk(Disk disk) {
        super(disk);
    }

    @Override
    public boolean isReplicated() {
        return true;
    }

    @Override
    public DiskFile open(String name) throws IOException {
        DiskFile file = super.open(name);
        return (DiskFile) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {DiskFile.class}, (_, method, arguments) -> {
                    try {
                        Object result = method.invoke(file, arguments);
                        return result instanceof CompletableFuture ? CompletableFuture.completedFuture(null) : result;
                    } catch (InvocationTargetException e) {
                        throw e.getCause();
                    }
                });
    }
}
