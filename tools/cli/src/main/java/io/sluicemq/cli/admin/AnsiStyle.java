package io.sluicemq.cli.admin;

/** ANSI text styles; disabled without a terminal or if {@code NO_COLOR} is set. */
record AnsiStyle(boolean enabled) {

    static AnsiStyle ofTerminal() {
        String noColor = System.getenv("NO_COLOR");
        return new AnsiStyle(InteractiveTerminal.isAttached() && (noColor == null || noColor.isEmpty())
                && !"dumb".equals(System.getenv("TERM")));
    }

    String bold(String text) {
        return escaped("1", text);
    }

    String reversed(String text) {
        return escaped("7", text);
    }

    private String escaped(String code, String text) {
        return enabled ? "\u001b[" + code + "m" + text + "\u001b[0m" : text;
    }
}
