package io.sluicemq.cli.admin;

import java.io.Console;
import java.io.IOException;
import java.io.PrintWriter;
import org.jline.terminal.Attributes;
import org.jline.terminal.Terminal;
import org.jline.terminal.TerminalBuilder;
import org.jline.utils.NonBlockingReader;

/** The user's terminal in full-screen mode with unbuffered keys. It is restored on close and on JVM shutdown. */
final class InteractiveTerminal implements AutoCloseable {

    private static final Size DEFAULT_SIZE = new Size(24, 80);
    private static final String ENTER_FULL_SCREEN = "\u001b[?1049h\u001b[?25l";
    private static final String LEAVE_FULL_SCREEN = "\u001b[?25h\u001b[?1049l";

    private final Terminal terminal;
    private final PrintWriter out;
    private final Thread shutdownHook = new Thread(this::leaveFullScreen, "sluicemq-terminal");

    record Size(int rows, int columns) {}

    InteractiveTerminal(PrintWriter out) throws IOException {
        this.out = out;
        // Ctrl-C must still shut down the JVM; JLine's own shutdown hook then restores the terminal attributes.
        terminal = TerminalBuilder.builder().system(true).dumb(true).nativeSignals(false).graphemeCluster(false)
                .build();
        terminal.enterRawMode();
        Attributes attributes = terminal.getAttributes();
        attributes.setLocalFlag(Attributes.LocalFlag.ISIG, true);
        terminal.setAttributes(attributes);
        Runtime.getRuntime().addShutdownHook(shutdownHook);
        out.print(ENTER_FULL_SCREEN);
    }

    /** Returns whether standard input and output are a terminal. */
    static boolean isAttached() {
        Console console = System.console();
        return console != null && console.isTerminal();
    }

    Size size() {
        var size = terminal.getSize();
        return size.getRows() > 0 && size.getColumns() > 0 ? new Size(size.getRows(), size.getColumns()) : DEFAULT_SIZE;
    }

    /** Waits for one key and returns whether it was {@code q} or the input ended. */
    boolean awaitQuit(long timeoutMillis) {
        try {
            int key = terminal.reader().read(timeoutMillis);
            return key == 'q' || key == 'Q' || key == NonBlockingReader.EOF;
        } catch (IOException closed) {
            return true;
        }
    }

    private void leaveFullScreen() {
        out.print(LEAVE_FULL_SCREEN);
        out.flush();
    }

    /** Returns false if the hook runs anyway, because the JVM is shutting down. */
    static boolean removeShutdownHook(Thread hook) {
        try {
            return Runtime.getRuntime().removeShutdownHook(hook);
        } catch (IllegalStateException shuttingDown) {
            return false;
        }
    }

    @Override
    public void close() throws IOException {
        if (removeShutdownHook(shutdownHook)) { // otherwise the shutdown hooks restore the terminal
            leaveFullScreen();
            terminal.close();
        }
    }
}
