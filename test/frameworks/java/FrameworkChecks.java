import java.net.URI;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.awaitility.Awaitility;

/** Runs one framework's checks and prints a line for each. Arguments: the framework, the AMQP URL and the HTTP URL. */
public final class FrameworkChecks {
    static final long TIMEOUT_MILLIS = 1000 * Long.parseLong(System.getenv("TEST_DEADLINE_SECONDS"));

    private static boolean failed;

    interface Check {
        void run() throws Exception;
    }

    public static void main(String[] arguments) throws Exception {
        Awaitility.setDefaultTimeout(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
        URI amqp = URI.create(arguments[1]);
        switch (arguments[0]) {
            case "spring-amqp" -> new SpringAmqpChecks(amqp).run();
            case "spring-jms" -> SpringJmsChecks.runWithEachClient(amqp);
            case "hop" -> new HopChecks(amqp, arguments[2]).run();
            default -> throw new IllegalArgumentException("unknown framework " + arguments[0]);
        }
        System.exit(failed ? 1 : 0);
    }

    /** Runs the check on its own thread, so that a client that hangs fails only this check. */
    static void check(String name, Check check) throws InterruptedException {
        var task = new FutureTask<Void>(() -> {
            check.run();
            return null;
        });
        new Thread(task, name).start();
        try {
            task.get(2 * TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
            System.out.println("ok   " + name);
        } catch (ExecutionException | TimeoutException e) {
            Throwable cause = e.getCause() == null ? e : e.getCause();
            System.out.println("FAIL " + name + ": " + cause.toString().replaceAll("\\s+", " "));
            cause.printStackTrace();
            failed = true;
        }
    }

    /** Returns the next element, or null on timeout. */
    static <T> T next(BlockingQueue<T> queue) throws InterruptedException {
        return queue.poll(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
    }
}
