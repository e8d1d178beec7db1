package io.sluicemq.base;

import java.lang.reflect.Field;

/**
 * Prevents an endless loop in RE2/J 1.8 and 1.9. To ignore case, the library follows a letter's other cases until it
 * returns to that letter. Its table lacks the Cyrillic variants U+1C80 to U+1C88, and the JDK maps them to capitals
 * that never lead back. Compiling {@code (?i)[a-\x{FFFD}]} therefore does not end.
 *
 * <p>Refusing such expressions would need a second parser that agrees with the library's on every input.
 */
public final class RegexCaseFolding {

    private static final char FIRST_VARIANT = 0x1C80;
    private static final char LAST_VARIANT = 0x1C88;

    private RegexCaseFolding() {}

    /**
     * Adds the missing letters to the library's table, so that each matches only itself. A class that compiles
     * expressions from outside calls this in its static initializer.
     *
     * @param library any class of RE2/J, on which this module does not depend
     * @throws IllegalStateException if the version of RE2/J has no such table
     */
    public static void repair(Class<?> library) {
        try {
            Field field = Class.forName(library.getPackageName() + ".UnicodeTables", true, library.getClassLoader())
                    .getDeclaredField("CASE_ORBIT");
            field.setAccessible(true);
            char[] nextCase = (char[]) field.get(null);
            for (char letter = FIRST_VARIANT; letter <= LAST_VARIANT; letter++) {
                if (nextCase[letter] == 0) {
                    nextCase[letter] = letter;
                }
            }
        } catch (ReflectiveOperationException | ClassCastException e) {
            throw new IllegalStateException("unsupported version of RE2/J: expected 1.8 or 1.9", e);
        }
    }
}
