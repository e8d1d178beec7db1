package io.sluicemq.adminapi.administration;

import java.util.List;

/** The moves that a drain consists of. */
public record DrainPreviewInfo(List<MovePreviewInfo> moves) {}
