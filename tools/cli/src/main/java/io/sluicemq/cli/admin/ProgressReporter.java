package io.sluicemq.cli.admin;

import io.sluicemq.cli.text.TerminalEscaper;
import java.io.PrintWriter;
import java.util.concurrent.TimeUnit;

/** Reports progress by rewriting one line on a terminal, or with periodic lines elsewhere. Not thread-safe. */
final class ProgressReporter {

    private static final long TERMINAL_NANOS = TimeUnit.MILLISECONDS.toNanos(200);
    private static final long LINE_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final PrintWriter err;
    private final boolean terminal;
    private final long intervalNanos;
    private long last = System.nanoTime();
    private boolean shown;

    ProgressReporter(PrintWriter err) {
        this.err = err;
        this.terminal = InteractiveTerminal.isAttached();
        this.intervalNanos = terminal ? TERMINAL_NANOS : LINE_NANOS;
    }

    void update(long done, long total, String label) {
        update(done + " of " + total + " " + label);
    }

    void update(String progress) {
        long now = System.nanoTime();
        if (now - last < intervalNanos) {
            return;
        }
        last = now;
        String text = TerminalEscaper.escape(progress);
        if (terminal) {
            shown = true;
            err.print("\r" + text + "\u001b[K");
            err.flush();
        } else {
            err.println(text);
        }
    }

    void clear() {
        if (shown) {
            err.print("\r\u001b[K");
            err.flush();
        }
    }
}
