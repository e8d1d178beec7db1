package io.sluicemq.metadata.users;

import io.sluicemq.api.users.AccountKind;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Stored users and groups as separate texts, so that two changed versions of a users file can be merged. */
public final class AccountTexts {
    private static final byte[] NO_SECRET = new byte[32];

    private AccountTexts() {}

    /** Returns the text of each account by its name. */
    public static Map<String, String> of(UsersFileContents users, AccountKind kind) {
        Map<String, String> texts = new TreeMap<>();
        users.of(kind).forEach(each -> texts.put(each.name(), text(kind, each)));
        return texts;
    }

    /** Returns an empty text if there is no such account. */
    public static String find(UsersFileContents users, AccountKind kind, String name) {
        return users.find(kind, name).map(each -> text(kind, each)).orElse("");
    }

    private static String text(AccountKind kind, StoredUser account) {
        return UsersFile.text(new UsersFileContents(NO_SECRET, List.of(), List.of()).with(kind, List.of(account)));
    }

    /** Adds or replaces an account, or removes it if the text is empty. */
    public static UsersFileContents put(UsersFileContents users, AccountKind kind, String name, String text) {
        return text.isEmpty() ? users.without(kind, name) : users.with(kind, UsersFile.parse(text).of(kind));
    }
}
