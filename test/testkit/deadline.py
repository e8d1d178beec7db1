"""The deadlines of TestDeadline.java, in seconds, for the scripts that run without JUnit."""

import re
from pathlib import Path

_SOURCE = (Path(__file__).resolve().parent / "src/main/java/io/sluicemq/testkit/TestDeadline.java").read_text()
_CONSTANTS = dict(re.findall(r"int (\w+) = ([\d_]+);", _SOURCE))

DEADLINE_SECONDS = int(_CONSTANTS["SECONDS"])
WORKLOAD_SECONDS = int(_CONSTANTS["WORKLOAD_SECONDS"])
