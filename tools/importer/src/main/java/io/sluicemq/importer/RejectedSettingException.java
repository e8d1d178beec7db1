package io.sluicemq.importer;

/** Abandons the import of the element that is being translated; see {@link SourceNode#translate}. */
final class RejectedSettingException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    final transient SourceNode node;
    final ImportNote.Kind kind;
    final String reason;

    RejectedSettingException(SourceNode node, ImportNote.Kind kind, String reason) {
        super(reason, null, false, false);
        this.node = node;
        this.kind = kind;
        this.reason = reason;
    }
}
