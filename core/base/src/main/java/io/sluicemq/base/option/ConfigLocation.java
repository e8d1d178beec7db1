package io.sluicemq.base.option;

/**
 * The source location of a configuration value. Lines and columns start at 1, and are 0 if not applicable.
 *
 * @param source a file name, or a description such as {@code command line}
 */
public record ConfigLocation(String source, int line, int column) {

    public static ConfigLocation of(String source) {
        return new ConfigLocation(source, 0, 0);
    }

    /** Returns the format that editors recognize, such as {@code sluicemq.yaml:7:11}. */
    @Override
    public String toString() {
        return line == 0 ? source : source + ":" + line + ":" + column;
    }
}
