package io.sluicemq.server;

import io.sluicemq.base.option.ConfigLocation;
import io.sluicemq.base.option.ConfigProblem;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.InvalidOptionValueException;
import io.sluicemq.base.option.Option;
import java.util.List;

/** A value that an embedding application has chosen for an option, not yet validated. */
record OptionValue<T>(Option<T> option, T value) {

    /** Sets the option in {@code section}, or reports the value as invalid for {@code label}. */
    void setIn(ConfigValues section, String label, ConfigLocation location, List<ConfigProblem> problems) {
        try {
            section.set(option, value, location);
        } catch (InvalidOptionValueException e) {
            problems.add(ConfigProblem.invalidValue(location, label, option, String.valueOf(value), e.expected()));
        }
    }
}
