package io.sluicemq.adminapi.administration;

import com.fasterxml.jackson.annotation.JsonProperty;
import java.util.List;

/** See {@link io.sluicemq.api.admin.ServerAdmin.ReloadView}. */
public record ReloadOutcome(String file, List<String> applied, @JsonProperty("needRestart") List<String> needRestart) {}
