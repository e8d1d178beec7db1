package io.sluicemq.protocol.amqp010.codec;

import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The controls, commands and structs, with the codes, field names and field types of the specification. */
@SuppressWarnings("ImmutableEnumChecker") // the collections are private and never modified
public enum StructType {
    CONNECTION_START(Kind.CONTROL, 0x0101, "server-properties:map", "mechanisms:array", "locales:array"),
    CONNECTION_START_OK(
            Kind.CONTROL,
            0x0102,
            "client-properties:map",
            "mechanism:str8",
            "response:vbin32",
            "locale:str8"),
    CONNECTION_SECURE(Kind.CONTROL, 0x0103, "challenge:vbin32"),
    CONNECTION_SECURE_OK(Kind.CONTROL, 0x0104, "response:vbin32"),
    CONNECTION_TUNE(
            Kind.CONTROL,
            0x0105,
            "channel-max:uint16",
            "max-frame-size:uint16",
            "heartbeat-min:uint16",
            "heartbeat-max:uint16"),
    CONNECTION_TUNE_OK(Kind.CONTROL, 0x0106, "channel-max:uint16", "max-frame-size:uint16", "heartbeat:uint16"),
    CONNECTION_OPEN(Kind.CONTROL, 0x0107, "virtual-host:str8", "capabilities:array", "insist:bit"),
    CONNECTION_OPEN_OK(Kind.CONTROL, 0x0108, "known-hosts:array"),
    CONNECTION_HEARTBEAT(Kind.CONTROL, 0x010A),
    CONNECTION_CLOSE(Kind.CONTROL, 0x010B, "reply-code:uint16", "reply-text:str8"),
    CONNECTION_CLOSE_OK(Kind.CONTROL, 0x010C),
    SESSION_ATTACH(Kind.CONTROL, 0x0201, "name:vbin16", "force:bit"),
    SESSION_ATTACHED(Kind.CONTROL, 0x0202, "name:vbin16"),
    SESSION_DETACH(Kind.CONTROL, 0x0203, "name:vbin16"),
    SESSION_DETACHED(Kind.CONTROL, 0x0204, "name:vbin16", "code:uint8"),
    SESSION_REQUEST_TIMEOUT(Kind.CONTROL, 0x0205, "timeout:uint32"),
    SESSION_TIMEOUT(Kind.CONTROL, 0x0206, "timeout:uint32"),
    SESSION_COMMAND_POINT(Kind.CONTROL, 0x0207, "command-id:uint32", "command-offset:uint64"),
    SESSION_EXPECTED(Kind.CONTROL, 0x0208, "commands:sequence-set", "fragments:array"),
    SESSION_CONFIRMED(Kind.CONTROL, 0x0209, "commands:sequence-set", "fragments:array"),
    SESSION_COMPLETED(Kind.CONTROL, 0x020A, "commands:sequence-set", "timely-reply:bit"),
    SESSION_KNOWN_COMPLETED(Kind.CONTROL, 0x020B, "commands:sequence-set"),
    SESSION_FLUSH(Kind.CONTROL, 0x020C, "expected:bit", "confirmed:bit", "completed:bit"),
    SESSION_GAP(Kind.CONTROL, 0x020D, "commands:sequence-set"),
    EXECUTION_SYNC(Kind.COMMAND, 0x0301),
    EXECUTION_RESULT(Kind.COMMAND, 0x0302, "command-id:uint32", "value:struct32"),
    EXECUTION_EXCEPTION(
            Kind.COMMAND,
            0x0303,
            "error-code:uint16",
            "command-id:uint32",
            "class-code:uint8",
            "command-code:uint8",
            "field-index:uint8",
            "description:str16",
            "error-info:map"),
    DELIVERY_PROPERTIES(
            Kind.STRUCT,
            0x0401,
            "discard-unroutable:bit",
            "immediate:bit",
            "redelivered:bit",
            "priority:uint8",
            "delivery-mode:uint8",
            "ttl:uint64",
            "timestamp:uint64",
            "expiration:uint64",
            "exchange:str8",
            "routing-key:str8",
            "resume-id:str16",
            "resume-ttl:uint64"),
    REPLY_TO(Kind.STRUCT, 0, "exchange:str8", "routing-key:str8"),
    MESSAGE_PROPERTIES(
            Kind.STRUCT,
            0x0403,
            "content-length:uint64",
            "message-id:uuid",
            "correlation-id:vbin16",
            "reply-to:struct16",
            "content-type:str8",
            "content-encoding:str8",
            "user-id:vbin16",
            "app-id:vbin16",
            "application-headers:map"),
    MESSAGE_TRANSFER(Kind.COMMAND, 0x0401, "destination:str8", "accept-mode:uint8", "acquire-mode:uint8"),
    MESSAGE_ACCEPT(Kind.COMMAND, 0x0402, "transfers:sequence-set"),
    MESSAGE_REJECT(Kind.COMMAND, 0x0403, "transfers:sequence-set", "code:uint16", "text:str8"),
    MESSAGE_RELEASE(Kind.COMMAND, 0x0404, "transfers:sequence-set", "set-redelivered:bit"),
    MESSAGE_ACQUIRE(Kind.COMMAND, 0x0405, "transfers:sequence-set"),
    ACQUIRED(Kind.STRUCT, 0x0404, "transfers:sequence-set"),
    MESSAGE_RESUME(Kind.COMMAND, 0x0406, "destination:str8", "resume-id:str16"),
    MESSAGE_RESUME_RESULT(Kind.STRUCT, 0x0405, "offset:uint64"),
    MESSAGE_SUBSCRIBE(
            Kind.COMMAND,
            0x0407,
            "queue:str8",
            "destination:str8",
            "accept-mode:uint8",
            "acquire-mode:uint8",
            "exclusive:bit",
            "resume-id:str16",
            "resume-ttl:uint64",
            "arguments:map"),
    MESSAGE_CANCEL(Kind.COMMAND, 0x0408, "destination:str8"),
    MESSAGE_SET_FLOW_MODE(Kind.COMMAND, 0x0409, "destination:str8", "flow-mode:uint8"),
    MESSAGE_FLOW(Kind.COMMAND, 0x040A, "destination:str8", "unit:uint8", "value:uint32"),
    MESSAGE_FLUSH(Kind.COMMAND, 0x040B, "destination:str8"),
    MESSAGE_STOP(Kind.COMMAND, 0x040C, "destination:str8"),
    TX_SELECT(Kind.COMMAND, 0x0501),
    TX_COMMIT(Kind.COMMAND, 0x0502),
    TX_ROLLBACK(Kind.COMMAND, 0x0503),

    DTX_SELECT(Kind.COMMAND, 0x0601),
    DTX_START(Kind.COMMAND, 0x0602, "xid:struct32", "join:bit", "resume:bit"),
    DTX_END(Kind.COMMAND, 0x0603, "xid:struct32", "fail:bit", "suspend:bit"),
    DTX_COMMIT(Kind.COMMAND, 0x0604, "xid:struct32", "one-phase:bit"),
    DTX_FORGET(Kind.COMMAND, 0x0605, "xid:struct32"),
    DTX_GET_TIMEOUT(Kind.COMMAND, 0x0606, "xid:struct32"),
    DTX_PREPARE(Kind.COMMAND, 0x0607, "xid:struct32"),
    DTX_RECOVER(Kind.COMMAND, 0x0608),
    DTX_ROLLBACK(Kind.COMMAND, 0x0609, "xid:struct32"),
    DTX_SET_TIMEOUT(Kind.COMMAND, 0x060A, "xid:struct32", "timeout:uint32"),
    XA_RESULT(Kind.STRUCT, 0x0601, "status:uint16"),
    GET_TIMEOUT_RESULT(Kind.STRUCT, 0x0602, "timeout:uint32"),
    RECOVER_RESULT(Kind.STRUCT, 0x0603, "in-doubt:array"),
    XID(Kind.STRUCT, 0x0604, "format:uint32", "global-id:vbin8", "branch-id:vbin8"),
    EXCHANGE_DECLARE(
            Kind.COMMAND,
            0x0701,
            "exchange:str8",
            "type:str8",
            "alternate-exchange:str8",
            "passive:bit",
            "durable:bit",
            "auto-delete:bit",
            "arguments:map"),
    EXCHANGE_DELETE(Kind.COMMAND, 0x0702, "exchange:str8", "if-unused:bit"),
    EXCHANGE_QUERY(Kind.COMMAND, 0x0703, "name:str8"),
    EXCHANGE_QUERY_RESULT(Kind.STRUCT, 0x0701, "type:str8", "durable:bit", "not-found:bit", "arguments:map"),
    EXCHANGE_BIND(Kind.COMMAND, 0x0704, "queue:str8", "exchange:str8", "binding-key:str8", "arguments:map"),
    EXCHANGE_UNBIND(Kind.COMMAND, 0x0705, "queue:str8", "exchange:str8", "binding-key:str8"),
    EXCHANGE_BOUND(Kind.COMMAND, 0x0706, "exchange:str8", "queue:str8", "binding-key:str8", "arguments:map"),
    EXCHANGE_BOUND_RESULT(
            Kind.STRUCT,
            0x0702,
            "exchange-not-found:bit",
            "queue-not-found:bit",
            "queue-not-matched:bit",
            "key-not-matched:bit",
            "args-not-matched:bit"),
    QUEUE_DECLARE(
            Kind.COMMAND,
            0x0801,
            "queue:str8",
            "alternate-exchange:str8",
            "passive:bit",
            "durable:bit",
            "exclusive:bit",
            "auto-delete:bit",
            "arguments:map"),
    QUEUE_DELETE(Kind.COMMAND, 0x0802, "queue:str8", "if-unused:bit", "if-empty:bit"),
    QUEUE_PURGE(Kind.COMMAND, 0x0803, "queue:str8"),
    QUEUE_QUERY(Kind.COMMAND, 0x0804, "queue:str8"),
    QUEUE_QUERY_RESULT(
            Kind.STRUCT,
            0x0801,
            "queue:str8",
            "alternate-exchange:str8",
            "durable:bit",
            "exclusive:bit",
            "auto-delete:bit",
            "arguments:map",
            "message-count:uint32",
            "subscriber-count:uint32");

    /** Each kind has its own space of codes. */
    public enum Kind {
        CONTROL,
        COMMAND,
        STRUCT
    }

    /** Controls and commands by code; no class has both. */
    private static final @Nullable StructType[] METHODS = new StructType[0x0900];

    static {
        for (StructType type : values()) {
            if (type.kind != Kind.STRUCT) {
                METHODS[type.code] = type;
            }
        }
    }

    private final Kind kind;
    private final int code;
    private final Map<String, Integer> indexes = new HashMap<>();
    private final FieldEncoding[] encodings;

    StructType(Kind kind, int code, String... fields) {
        this.kind = kind;
        this.code = code;
        this.encodings = new FieldEncoding[fields.length];
        for (int i = 0; i < fields.length; i++) {
            int colon = fields[i].indexOf(':');
            // Interned, so that a lookup with a literal compares only references.
            indexes.put(fields[i].substring(0, colon).intern(), i);
            encodings[i] = FieldEncoding.of(fields[i].substring(colon + 1));
        }
    }

    static @Nullable StructType find(Kind kind, int code) {
        StructType type = code < METHODS.length ? METHODS[code] : null;
        return type != null && type.kind == kind ? type : null;
    }

    public Kind kind() {
        return kind;
    }

    /** Returns the class code in the high byte and the type's own in the low byte; 0 if it has none. */
    public int code() {
        return code;
    }

    public StructBuilder builder() {
        return new StructBuilder(this);
    }

    int fieldCount() {
        return encodings.length;
    }

    int indexOf(String field) {
        return Objects.requireNonNull(indexes.get(field), field);
    }

    FieldEncoding encoding(int field) {
        return encodings[field];
    }

    /** Returns the name in the specification, such as {@code message.set-flow-mode}. */
    @Override
    public String toString() {
        String words = name().toLowerCase(Locale.ROOT).replace('_', '-');
        return kind == Kind.STRUCT ? words : words.replaceFirst("-", ".");
    }
}
