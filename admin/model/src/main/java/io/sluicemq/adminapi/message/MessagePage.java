package io.sluicemq.adminapi.message;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** See {@link io.sluicemq.api.admin.MessageAdmin.Page}. */
public record MessagePage(@Nullable String next, long examined, long unreadable, List<MessageInfo> items) {}
