package io.sluicemq.peers;

import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;

/**
 * One operation of an AMQP, MQTT or HTTP program. Every subset of a program's steps and options is a valid program.
 *
 * @param target a queue, exchange, topic or filter, without the prefix of the run
 */
record WireStep(Enum<?> action, int client, String target, Map<String, Object> options) {

    WireStep(Enum<?> action, int client, String target) {
        this(action, client, target, Map.of());
    }

    static <T> T pick(Random random, List<T> values) {
        return values.get(random.nextInt(values.size()));
    }

    /** Adds an option with the given probability and one of the values. Without values, the option is a flag. */
    WireStep sometimes(Random random, int percent, String option, Object... values) {
        return random.nextInt(100) < percent
                ? with(option, values.length == 0 ? true : pick(random, List.of(values)))
                : this;
    }

    WireStep with(String option, Object value) {
        Map<String, Object> changed = new TreeMap<>(options);
        changed.put(option, value);
        return new WireStep(action, client, target, changed);
    }

    WireStep without(String option) {
        if (!has(option)) {
            return this;
        }
        Map<String, Object> changed = new TreeMap<>(options);
        changed.remove(option);
        return new WireStep(action, client, target, changed);
    }

    boolean has(String option) {
        return options.containsKey(option);
    }

    /** Returns the options whose names match a regular expression. */
    Map<String, Object> optionsLike(String names) {
        Map<String, Object> matching = new TreeMap<>(options);
        matching.keySet().removeIf(name -> !name.matches(names));
        return matching;
    }

    /** Returns 0 for an absent option. */
    int number(String option) {
        return ((Number) options.getOrDefault(option, 0)).intValue();
    }

    /** Returns an empty string for an absent option. */
    String text(String option) {
        return options.getOrDefault(option, "").toString();
    }

    @Override
    public String toString() {
        return "client " + client + " " + action + " " + target + (options.isEmpty() ? "" : " " + options);
    }
}
