package io.sluicemq.base.option;

import io.sluicemq.base.KeyOrder;

/**
 * A host name or IP address, and a TCP port.
 *
 * @param host without the brackets around an IPv6 address
 * @param port from 0 to 65535; 0 makes a listener choose a free port
 */
public record HostPort(String host, int port) implements Comparable<HostPort> {

    private static final int MAX_PORT = 65535;

    /** Reads {@code 127.0.0.1:5672}, {@code broker.example:5672} or {@code [::1]:5672}. */
    public static HostPort parse(String text) throws InvalidOptionValueException {
        int colon = text.lastIndexOf(':');
        if (colon > 0) {
            String host = text.substring(0, colon);
            boolean bracketed = host.startsWith("[") && host.endsWith("]");
            if (bracketed) {
                host = host.substring(1, host.length() - 1);
            }
            String port = text.substring(colon + 1);
            boolean digits = !port.isEmpty() && port.length() <= 5 && port.chars().allMatch(c -> c >= '0' && c <= '9');
            boolean plain = host.chars().noneMatch(c -> c <= ' ' || c == '[' || c == ']' || c == '/');
            if (digits && plain && !host.isEmpty() && host.contains(":") == bracketed) {
                int number = Integer.parseInt(port);
                if (number <= MAX_PORT) {
                    return new HostPort(host, number);
                }
            }
        }
        throw new InvalidOptionValueException("a host and a port, such as 127.0.0.1:5672 or [::1]:5672");
    }

    /** Returns whether a host is {@code localhost} or a loopback address. Other names are not resolved. */
    public static boolean isLoopback(String host) {
        return host.matches("(?i)localhost|127(\\.\\d{1,3}){1,3}|\\[?::1]?");
    }

    @Override
    public String toString() {
        return (host.contains(":") ? "[" + host + "]" : host) + ":" + port;
    }

    @Override
    public int compareTo(HostPort other) {
        return KeyOrder.compareComponents(this, other);
    }
}
