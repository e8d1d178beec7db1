"""Keeps the recorded results, and generates the tables of the documentation from them."""

import json
import re
from pathlib import Path

from columns import COLUMNS
from harness import HERE
from rows import ROWS

RESULTS = Path(__file__).resolve().parent / "results.json"
PAGE = HERE.parents[1] / "docs" / "protocols" / "application-matrix.md"


def recorded():
    """Returns the result of each cell that has been run, by "BROKER ROW COLUMN"."""
    return json.loads(RESULTS.read_text())


def table(head, rows):
    return "\n".join(f"| {' | '.join(cells)} |" for cells in [head, ["---"] * len(head), *rows])


def verdict(results, row, column):
    if not column.applies_to(row):
        return "n/a"
    own, peer = (results.get(f"{broker} {row.name} {column.name}") for broker in ("SluiceMQ", "RabbitMQ"))
    text = "not run" if not own else "ok" if own["verdict"] == "ok" else f"**{own['verdict']}**"
    if own and own.get("rate") is not None:
        text += f" {min(own['rate'], 1):.0%}"
    return text + (f" (RabbitMQ: {peer['verdict']})" if peer else "")


def generate(results):
    runs = sorted({f"{key.split()[0]} {result['version']}" for key, result in results.items()})
    failures = [f"- `{row}` in `{column}`, on {broker}: {result['problem']}."
                for key, result in sorted(results.items()) for broker, row, column in [key.split()] if result["verdict"] != "ok"]
    parts = {
        "results": "\n\n".join(filter(None, [
            table(["Row", *(f"`{name}`" for name in COLUMNS)],
                  [[f"`{row.name}`", *(verdict(results, row, column) for column in COLUMNS.values())] for row in ROWS.values()]),
            runs and f"These results were measured on {'; '.join(runs)}.", "\n".join(failures)])),
        "rows": table(["Row", "Application"], [[f"`{row.name}`", row.description] for row in ROWS.values()]),
        "columns": table(["Column", "Episode"], [[f"`{column.name}`", column.description] for column in COLUMNS.values()])}
    return re.sub(r"(?s)<!-- (\w+):begin -->.*?<!-- \1:end -->",
                  lambda match: f"<!-- {match[1]}:begin -->\n{parts[match[1]]}\n<!-- {match[1]}:end -->", PAGE.read_text())


def is_current():
    return PAGE.read_text() == generate(recorded())


def record(results):
    merged = {key: result for key, result in {**recorded(), **results}.items() if key.split()[1] in ROWS and key.split()[2] in COLUMNS}
    RESULTS.write_text("{" + ",".join(f"\n{json.dumps(key)}: {json.dumps(merged[key])}" for key in sorted(merged)) + "\n}\n")
    PAGE.write_text(generate(merged))
