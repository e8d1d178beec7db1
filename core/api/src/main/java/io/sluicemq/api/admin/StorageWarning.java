package io.sluicemq.api.admin;

/** A storage fault that does not stop the broker. The constant names appear in health check responses. */
public enum StorageWarning {
    JOURNAL_CORRUPT("corrupt journal data was found; see the broker log and the quarantine directory"),
    JOURNAL_UNREADABLE("reads from the journal are failing; see the broker log");

    private final String description;

    StorageWarning(String description) {
        this.description = description;
    }

    public String description() {
        return description;
    }
}
