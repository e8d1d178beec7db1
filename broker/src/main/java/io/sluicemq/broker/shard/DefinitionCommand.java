package io.sluicemq.broker.shard;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.BrokerError.Kind;
import io.sluicemq.broker.journal.ArgumentCodec;
import io.sluicemq.broker.journal.MalformedRecordException;
import io.sluicemq.broker.journal.TopologyRecord;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * A request from one shard to another about the definitions of a virtual host. Its result is a number or an error.
 *
 * @param name the resource; for a binding, its destination
 * @param number see the {@link Type}
 * @param records the definition. The declaration of a queue may be followed by its initial binding.
 */
record DefinitionCommand(Type type, String name, long number, int flags, List<TopologyRecord> records) {

    /** The names are part of the protocol between shards. */
    enum Type {
        /** Asks the owner for a catch-up. The number is the sender's mark. */
        SYNC,
        /** Asks a shard to send {@link #SYNC}, because a push to it has failed. */
        RESYNC,
        /** Starts a catch-up. */
        BEGIN,
        /** Ends the owner's part of a catch-up, with the owner's mark, or the other shard's part. */
        END,
        /** In a client's request for a queue, the number is the user's queue limit. */
        DECLARE,
        /** An auto-delete queue has had a consumer. */
        CONSUMED,
        PAUSE,
        // The five deletions. The number is the sender's mark in a request, and that of the deletion in a push.
        RESUME,
        UNBIND,
        DELETE_ADDRESS,
        DELETE_EXCHANGE,
        DELETE_QUEUE,
        PURGE,
        /** The result is 1 if the client ID is in use. */
        FIND_CLIENT
    }

    static final int IF_UNUSED = 1;
    static final int IF_EMPTY = 2;
    static final int IF_EXPIRED = 4;
    static final int CONDITIONS = IF_UNUSED | IF_EMPTY | IF_EXPIRED;

    /** Only checks the conditions of a deletion. */
    static final int CHECK = 8;

    /** The definition exists on the sender already, so no limit refuses it. */
    static final int EXISTING = 16;

    /** The definition is sent in a catch-up. */
    static final int CATCH_UP = 32;

    /** The owner has a newer queue with the name of the deleted one. */
    static final int REDECLARED = 64;

    static DefinitionCommand of(Type type, String name, TopologyRecord... records) {
        return new DefinitionCommand(type, name, 0, 0, List.of(records));
    }

    DefinitionCommand withNumber(long value) {
        return new DefinitionCommand(type, name, value, flags, records);
    }

    DefinitionCommand with(int added) {
        return new DefinitionCommand(type, name, number, flags | added, records);
    }

    /** Whether any of the flags is set. */
    boolean has(int any) {
        return (flags & any) != 0;
    }

    byte[] encode() {
        return ArgumentCodec.encodeList(
                List.of(type.name(), name, number, flags, records.stream().map(TopologyRecord::encode).toList()));
    }

    /** @throws RuntimeException if the bytes are not a command */
    static DefinitionCommand decode(byte[] bytes) {
        List<?> fields = ArgumentCodec.decodeList(bytes);
        List<TopologyRecord> records = new ArrayList<>();
        try {
            for (Object record : (List<?>) fields.get(4)) {
                records.add(TopologyRecord.decode(ByteBuffer.wrap((byte[]) record)));
            }
        } catch (MalformedRecordException e) {
            throw new IllegalArgumentException(e.getMessage(), e);
        }
        return new DefinitionCommand(Type.valueOf((String) fields.get(0)), (String) fields.get(1), (Long) fields.get(2),
                (Integer) fields.get(3), records);
    }

    /** Returns the fields of an error that a change can have. */
    static List<?> fieldsOf(BrokerError error) {
        return switch (error) {
            case BrokerError.NotFound e -> List.of("not-found", e.kind().name(), e.name());
            case BrokerError.InUse e -> List.of("in-use", e.kind().name(), e.name());
            case BrokerError.NotAllowed e -> List.of("not-allowed", e.kind().name(), e.name(), e.reason());
            case BrokerError.InvalidArgument e ->
                List.of("invalid", e.kind().name(), e.name(), e.argument(), e.reason());
            case BrokerError.Inequivalent e ->
                List.of("inequivalent", e.kind().name(), e.name(), e.property(), e.received(), e.current());
            case BrokerError.Locked e -> List.of("locked", e.queue());
            case BrokerError.NotEmpty e -> List.of("not-empty", e.queue());
            case BrokerError.LimitReached e -> List.of("limit", e.resource(), e.name(), Long.toString(e.limit()));
            case BrokerError.Unavailable e -> List.of("unavailable", e.reason());
            default -> List.of("unavailable", error.toString());
        };
    }

    static BrokerError errorOf(List<?> fields, String host) {
        String[] text = fields.stream().map(String::valueOf).toArray(String[]::new);
        return switch (text[0]) {
            case "not-found" -> new BrokerError.NotFound(Kind.valueOf(text[1]), text[2], host);
            case "in-use" -> new BrokerError.InUse(Kind.valueOf(text[1]), text[2], host);
            case "not-allowed" -> new BrokerError.NotAllowed(Kind.valueOf(text[1]), text[2], host, text[3]);
            case "invalid" -> new BrokerError.InvalidArgument(Kind.valueOf(text[1]), text[2], host, text[3], text[4]);
            case "inequivalent" ->
                new BrokerError.Inequivalent(Kind.valueOf(text[1]), text[2], host, text[3], text[4], text[5]);
            case "locked" -> new BrokerError.Locked(text[1], host);
            case "not-empty" -> new BrokerError.NotEmpty(text[1], host);
            case "limit" -> new BrokerError.LimitReached(text[1], text[2], host, Long.parseLong(text[3]));
            default -> new BrokerError.Unavailable(text[1]);
        };
    }
}
