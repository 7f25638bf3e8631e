#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Writes alerts.yaml and dashboards/*.json from alerts.py, panels.py and the binary's metrics.

It refuses an expression that names a metric or a label that the binary does not have.
"""

import argparse
import json
import pathlib
import re
import subprocess
import sys
from typing import Any

import alerts
import panels

HERE = pathlib.Path(__file__).resolve().parent
Metrics = dict[str, dict[str, Any]]  # by the name of a series: its labels and its help
TARGET_LABELS = {"namespace", "job", "instance"}  # Prometheus adds them
SELECTOR = 'namespace=~"$namespace",job="$job",instance=~"$instance"'
SOURCE = {"type": "prometheus", "uid": "${datasource}"}
GRID_WIDTH = 24


# --- the binary's metrics ---

def read_metrics(binary: str) -> Metrics:
    """Every series that the binary may export, and Prometheus's own `up`."""
    rows = json.loads(subprocess.run([binary, "inspect", "metrics", "-o", "json"], check=True,
                                     stdout=subprocess.PIPE).stdout)
    found: Metrics = {"up": {"labels": set(), "help": ""}}
    for row in rows:
        labels = set(filter(None, row["labels"].split(",")))
        for end in ("_bucket", "_sum", "_count") if row["kind"] == "histogram" else ("",):
            found[row["name"] + end] = {"labels": labels | ({"le"} if end == "_bucket" else set()),
                                        "help": row["help"]}
    return found


def names_in(expression: str, texts: str, metrics: Metrics) -> list[str]:
    """The metrics of an expression. `texts` use its labels, as legends do. Raises ValueError."""
    def check(labels: list[str], names: list[str]) -> None:
        known = TARGET_LABELS.union(*(metrics[name]["labels"] for name in names))
        for label in set(labels) - known:
            raise ValueError(f"{' and '.join(names)}: no label {label}, in {expression}")

    rest = re.sub(r'"[^"]*"|\[[^]]*]', "", expression)
    groups = r"\b(?:by|on|ignoring|without) \(([^)]*)\)"
    grouped = re.findall(r"\w+", " ".join(re.findall(groups, rest)))
    names = []
    for name, matchers in re.findall(r"\b([a-z_]\w*)\b(?! ?\()(\{[^}]*})?",
                                     re.sub(groups + r"|\b(?:and|or|unless)\b", ",", rest)):
        if name in ("sum", "min", "max", "count"):
            continue
        if name not in metrics:
            raise ValueError(f"the binary has no metric {name}, in {expression}")
        check(re.findall(r"\w+", matchers), [name])
        names.append(name)
    check(grouped + re.findall(r"(?:\$labels\.|\{\{)(\w+)", texts), names)
    return names


# --- alerts ---

def rule_file(metrics: Metrics, docs: str) -> str:
    """Prometheus's YAML. A JSON string is a string in YAML too."""
    lines = ["# Made by generate.py from alerts.py.", "groups:"]
    for group, members in alerts.GROUPS.items():
        lines += [f"  - name: {group}", "    rules:"]
        for alert in members:
            names_in(alert.expression, alert.summary, metrics)
            runbook = f"{docs}/operations/runbooks.md#{alert.page}"
            lines += [f"      - alert: {alert.name}",
                      f"        expr: {json.dumps(alert.expression)}",
                      f"        for: {alert.lasts}",
                      "        labels:",
                      f"          severity: {alert.severity}",
                      "        annotations:",
                      f"          summary: {json.dumps(alert.summary)}",
                      f"          runbook_url: {json.dumps(runbook)}"]
    return "\n".join(lines) + "\n"


# --- dashboards ---

def panel_of(panel: panels.Panel, metrics: Metrics) -> dict[str, Any]:
    """Without its id and its place."""
    targets, helps = [], {}
    for letter, (legend, query) in zip("ABCDEF", panel.queries.items()):
        query = query.replace("{…", "{" + SELECTOR).replace("[…]", "[$__rate_interval]")
        helps.update({metrics[name]["help"]: 1 for name in names_in(query, legend, metrics)})
        targets.append({"refId": letter, "datasource": SOURCE, "expr": query,
                        "legendFormat": legend, "exemplar": "_bucket" in query,
                        "instant": bool(panel.limits), "range": not panel.limits})
    defaults: dict[str, Any] = {"unit": panel.unit}
    options: dict[str, Any]
    if panel.limits:
        defaults["thresholds"] = {"mode": "absolute", "steps": [
            {"value": value, "color": colour} for value, colour in panel.limits]}
        options = {"colorMode": "value", "graphMode": "none",
                   "reduceOptions": {"calcs": ["lastNotNull"]}}
    else:
        defaults["custom"] = {"fillOpacity": 8, "showPoints": "never", "axisSoftMin": 0}
        options = {"legend": {"showLegend": True, "displayMode": "list", "placement": "bottom",
                              "calcs": []}, "tooltip": {"mode": "multi", "sort": "desc"}}
    return {"type": "stat" if panel.limits else "timeseries", "title": panel.title,
            "description": " ".join(helps), "datasource": SOURCE, "targets": targets,
            "fieldConfig": {"defaults": defaults, "overrides": []}, "options": options}


def laid_out(rows: dict[str, list[panels.Panel]], metrics: Metrics) -> list[dict[str, Any]]:
    """Three graphs or six numbers side by side, below the title of their row."""
    placed: list[dict[str, Any]] = []
    top = 0
    for title, members in rows.items():
        placed.append({"type": "row", "title": title, "collapsed": False, "panels": [],
                       "gridPos": {"x": 0, "y": top, "w": GRID_WIDTH, "h": 1}})
        width, height = (4, 4) if members[0].limits else (8, 8)
        for at, panel in enumerate(members):
            line, left = divmod(at * width, GRID_WIDTH)
            placed.append({**panel_of(panel, metrics), "gridPos": {
                "x": left, "y": top + 1 + line * height, "w": width, "h": height}})
        top = placed[-1]["gridPos"]["y"] + height
    return [{"id": number, **each} for number, each in enumerate(placed, 1)]


def variable(label: str, matchers: str, takes_all: bool) -> dict[str, Any]:
    """A choice among the values that the nodes have for one of Prometheus's labels."""
    many = {"multi": True, "includeAll": True, "allValue": ".*",
            "current": {"text": "All", "value": "$__all"}}
    return {"name": label, "type": "query", "datasource": SOURCE, "refresh": 2, "sort": 1,
            "query": f"label_values(tarn_raft_term{matchers}, {label})",
            **(many if takes_all else {})}


def dashboard(name: str, rows: dict[str, list[panels.Panel]], metrics: Metrics) -> str:
    """Grafana's JSON, with a line for each panel."""
    head = {"uid": f"tarn-{name}", "title": f"tarn: {name}", "tags": ["tarn"], "schemaVersion": 39,
            "editable": True, "graphTooltip": 1, "refresh": "30s",
            "time": {"from": "now-1h", "to": "now"},
            "templating": {"list": [
                {"name": "datasource", "type": "datasource", "query": "prometheus"},
                variable("namespace", "", True),
                variable("job", '{namespace=~"$namespace"}', False),
                variable("instance", '{namespace=~"$namespace",job="$job"}', True)]},
            "links": [{"type": "dashboards", "title": "tarn", "tags": ["tarn"], "icon": "dashboard",
                       "tooltip": "", "asDropdown": False, "targetBlank": False,
                       "includeVars": True, "keepTime": True}]}
    members = "".join(f"  {json.dumps(key)}: {json.dumps(value)},\n" for key, value in head.items())
    body = ",\n".join(f"    {json.dumps(each)}" for each in laid_out(rows, metrics))
    return f'{{\n{members}  "panels": [\n{body}\n  ]\n}}\n'


def files(metrics: Metrics, docs: str = "docs") -> dict[str, str]:
    """The text of each file, by its path."""
    return {"alerts.yaml": rule_file(metrics, docs),
            **{f"dashboards/{name}.json": dashboard(name, rows, metrics)
               for name, rows in panels.DASHBOARDS.items()}}


def main() -> int:
    """The exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=str(HERE.parent.parent / "build" / "tarn"))
    parser.add_argument("--out", type=pathlib.Path, default=HERE, help="the folder to write to")
    parser.add_argument("--docs", default="docs", metavar="URL",
                        help="where your copy of tarn's docs is, for the links of the alerts")
    arguments = parser.parse_args()
    try:
        for path, text in files(read_metrics(arguments.binary), arguments.docs.rstrip("/")).items():
            (arguments.out / path).parent.mkdir(parents=True, exist_ok=True)
            (arguments.out / path).write_text(text, encoding="utf-8")
    except (ValueError, OSError, subprocess.CalledProcessError) as problem:
        print(f"error: {problem}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
