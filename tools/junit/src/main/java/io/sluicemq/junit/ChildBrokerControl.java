package io.sluicemq.junit;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.concurrent.TimeUnit;

/**
 * Runs the broker in a child JVM, and sends it requests on its standard input. The child exits when that input ends,
 * which the operating system also reports if this JVM is killed. Thread-safe.
 */
final class ChildBrokerControl implements BrokerControl {

    /** Twice the time in which a broker stops. */
    private static final long STOP_TIMEOUT_SECONDS = 30;

    private final Process process;
    private final DataOutputStream requests;
    private final DataInputStream responses;

    ChildBrokerControl(Process process) {
        this.process = process;
        this.requests = new DataOutputStream(process.getOutputStream());
        this.responses = new DataInputStream(process.getInputStream());
        // Test runners capture System.err, but not the descriptor that the child would inherit.
        Thread logCopier = new Thread(this::copyLog, "sluicemq-child-log");
        logCopier.setDaemon(true);
        logCopier.start();
    }

    private void copyLog() {
        process.errorReader().lines().forEach(line -> System.err.println(line));
    }

    @Override
    public synchronized String call(Request request, String... arguments) {
        try {
            requests.writeUTF(request.name());
            requests.writeInt(arguments.length);
            for (String argument : arguments) {
                requests.writeUTF(argument);
            }
            requests.flush();
            boolean succeeded = responses.readBoolean();
            String response = responses.readUTF();
            if (!succeeded) {
                throw new IllegalStateException(response);
            }
            return response;
        } catch (IOException e) {
            throw new UncheckedIOException("the broker's process has ended; see its log on standard error", e);
        }
    }

    @Override
    public void stop() {
        try {
            requests.close();
            if (!process.waitFor(STOP_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
                process.destroyForcibly().waitFor();
            }
        } catch (IOException e) {
            process.destroyForcibly();
        } catch (InterruptedException e) {
            process.destroyForcibly();
            Thread.currentThread().interrupt();
        }
    }

    /** The child's entry point. It exits explicitly, because a failure may leave the broker's threads running. */
    public static void main(String[] arguments) {
        DataOutputStream responses = new DataOutputStream(System.out);
        System.setOut(System.err);
        int exitCode = 1;
        try {
            serve(new DataInputStream(System.in), responses);
            exitCode = 0;
        } catch (IOException | RuntimeException | Error e) {
            e.printStackTrace();
        } finally {
            System.exit(exitCode);
        }
    }

    private static void serve(DataInputStream requests, DataOutputStream responses) throws IOException {
        BrokerControl broker = new EmbeddedBrokerControl();
        try {
            while (true) {
                Request request = Request.valueOf(requests.readUTF());
                String[] arguments = new String[requests.readInt()];
                for (int i = 0; i < arguments.length; i++) {
                    arguments[i] = requests.readUTF();
                }
                try {
                    String response = broker.call(request, arguments);
                    responses.writeBoolean(true);
                    responses.writeUTF(response);
                } catch (RuntimeException e) {
                    responses.writeBoolean(false);
                    responses.writeUTF(e.toString());
                }
                responses.flush();
            }
        } catch (EOFException e) {
            broker.stop();
        }
    }
}
