package io.sluicemq.cli.admin;

import io.sluicemq.base.option.SpellingSuggester;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Parses and completes resource kinds on the command line. */
final class ResourceKindConverter implements ITypeConverter<ResourceKind>, Iterable<String> {

    @Override
    public ResourceKind convert(String word) {
        List<String> known = Arrays.stream(ResourceKind.values()).map(ResourceKind::plural).toList();
        return ResourceKind.parse(word).orElseThrow(() -> new TypeConversionException(
                "unknown kind '" + word + "': expected one of " + String.join(", ", known)
                        + SpellingSuggester.suggest(word, known)
                                .map(nearest -> ", did you mean " + nearest + "?")
                                .orElse("; put the kind before the name, as in 'sluicemq get queue " + word + "'")));
    }

    @Override
    public Iterator<String> iterator() {
        return Arrays.stream(ResourceKind.values()).map(ResourceKind::plural).iterator();
    }
}
