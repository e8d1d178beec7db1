package io.sluicemq.api.admin;

/**
 * The limits of an address or virtual host; -1 means no limit.
 *
 * @param policy the address-full policy: {@code block}, {@code page}, {@code drop}, {@code fail} or {@code ring}
 * @param maxBytes with {@code page}, counts only messages in memory, as does {@code maxMessages}
 * @param pageLimitBytes with {@code page}, the limit for memory and disk together
 */
public record LimitsView(String policy, long maxBytes, long maxMessages, long pageLimitBytes) {}
