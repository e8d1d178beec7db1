package io.sluicemq.hostile.fuzz;

import java.lang.reflect.Constructor;
import java.lang.reflect.Executable;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;

/** A constructor or method of a decoder that is not public. */
record PrivateMember(Executable member) {

    /** Decodes an input, and returns whether it is valid. */
    interface Decoder {
        boolean decode(byte[] input) throws Exception;
    }

    /** @param name relative to {@code io.sluicemq} */
    static Class<?> type(String name) {
        try {
            return Class.forName("io.sluicemq." + name);
        } catch (ClassNotFoundException e) {
            throw new IllegalArgumentException(e);
        }
    }

    /** @param refusal the exception that reports invalid input, or {@code Void}; any other is a finding */
    static FuzzTarget target(String name, List<byte[]> seeds, Class<?> refusal, Decoder decoder) {
        return new FuzzTarget(name, seeds, input -> {
            try {
                return decoder.decode(input);
            } catch (Exception e) {
                if (refusal.isInstance(e)) {
                    return false;
                }
                throw new IllegalStateException(e);
            }
        });
    }

    /** @param parameters may be omitted unless the method is overloaded */
    static PrivateMember method(String type, String name, Class<?>... parameters) {
        return only(Stream.of(type(type).getDeclaredMethods()).filter(method -> method.getName().equals(name)
                && (parameters.length == 0 || Arrays.equals(parameters, method.getParameterTypes()))));
    }

    /** Returns the constructor with the most parameters. */
    static PrivateMember constructor(String type) {
        Constructor<?>[] all = type(type).getDeclaredConstructors();
        int most = Stream.of(all).mapToInt(Constructor::getParameterCount).max().orElseThrow();
        return only(Stream.of(all).filter(constructor -> constructor.getParameterCount() == most));
    }

    private static PrivateMember only(Stream<? extends Executable> matches) {
        List<? extends Executable> members = matches.toList();
        if (members.size() != 1) {
            throw new IllegalArgumentException("expected one member but found " + members);
        }
        members.getFirst().setAccessible(true);
        return new PrivateMember(members.getFirst());
    }

    /** @param arguments begin with the object unless the member is static or a constructor */
    Object call(Object... arguments) throws Exception {
        try {
            if (!(member instanceof Method method)) {
                return ((Constructor<?>) member).newInstance(arguments);
            }
            return arguments.length == method.getParameterCount()
                    ? method.invoke(null, arguments)
                    : method.invoke(arguments[0], Arrays.copyOfRange(arguments, 1, arguments.length));
        } catch (InvocationTargetException e) {
            throw e.getCause() instanceof Exception thrown ? thrown : e;
        }
    }
}
