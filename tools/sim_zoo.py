#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The bug zoo: puts each bug of sim/bugs.txt back and counts the seeds until the simulator sees it.

usage: sim_zoo.py BUILD [--bug N]... [--expected] [--seconds S] [--jobs J] [--markdown FILE]
                  [--model]

BUILD is a configured build folder whose tarn-sim is built; its compiled base library is used, and
only the files that mention a bug are compiled again.  Seeds start at 1, so a table can be repeated.
Each bug gets S seconds (default 40), one that is hardly seen a quarter.  The last line counts: a
bug that is not caught has failed, unless its line in bugs.txt says why it cannot be, or hardly ever
is, seen.

With --model it is not the simulator that judges: the run that it stopped at goes through the model
(model/trace), which has to reject it.
"""

import argparse
import concurrent.futures
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.append(str(ROOT / "test" / "support"))
import runner  # noqa: E402

FLAGS = ["-std=gnu2x", "-O2", "-g0", "-D_GNU_SOURCE", "-DSIM_CORE_ONLY", "-w", "-fPIE",
         "-I" + str(ROOT / "src"), "-I" + str(ROOT)]
LIBRARIES = ["-lxxhash", "-lisal", "-lpthread"]
OF_WORLD = 201  # bugs from here on are in src/state/jobs and src/state/pipelines
OF_KEYS = 301  # and from here on in src/state/etcd


def bugs():
    for line in (ROOT / "sim/bugs.txt").read_text().splitlines():
        if line and not line.startswith("#"):
            number, name, what = (part.strip() for part in line.split("|")[:3])
            yield int(number), name, what, line.split("|")[3].strip() if line.count("|") > 2 else ""


def sources():
    """Every file of the core simulator, and those that a bug can change."""
    files = sorted((ROOT / "src/replica/raft").glob("*.c"))
    files += sorted((ROOT / "sim").glob("core_*.c"))
    files += [ROOT / "sim/queue.c", ROOT / "sim/rare.c", ROOT / "sim/tell.c",
              ROOT / "sim/sim_main.c"]
    changed = [f for f in files if re.search(r"\b(TARN|RAFT)_BUG\b", f.read_text())]
    return [f for f in files if f not in changed], changed


def compile_all(files, folder, bug):
    objects = []
    for source in files:
        target = folder / (source.parent.name + "_" + source.stem + ".o")
        subprocess.run(["gcc", *FLAGS, f"-DTARN_BUG={bug}", "-c", str(source), "-o", str(target)],
                       check=True)
        objects.append(str(target))
    return objects


def link_world(build, here, bug, binary):
    """The simulator of whole replicas as the build links it, with the bug's files in front."""
    command = subprocess.run(["ninja", "-C", str(build), "-t", "commands", "sim/tarn-sim"],
                             check=True, capture_output=True, text=True).stdout.splitlines()[-1]
    files = sorted(file for file in (ROOT / "src/state").rglob("*.c"))
    changed = [f for f in files if re.search(rf"_BUG [!=]= {bug}\b", f.read_text())]
    if not changed:
        sys.exit(f"no file of src/state has the bug {bug}")
    objects = compile_all(changed, here, bug)
    words = shlex.split(command)
    at = words.index("-o")
    words[at + 1:at + 2] = [str(binary), *objects]
    subprocess.run(words, check=True, cwd=build)


def rejection(binary, here, seconds):
    """Why the model does not allow the run that the simulator stopped at; empty if it does."""
    events = here / "events"
    subprocess.run([str(binary), "--seed", "1", "--runs", "10000000", "--seconds", str(seconds),
                    "--quiet", "--events", str(events)], capture_output=True, check=False)
    done = subprocess.run([str(ROOT / "model/trace"), str(events), "--last", "--rejected"],
                          capture_output=True, text=True, check=False)
    found = re.match(r"not ok (seed \d+)\n +(.*)", done.stdout)
    return f"{found[1]}: {found[2]}" if found and done.returncode == 0 else ""


def hunt(bug, common, changed, folder, build, seconds, model):
    """Builds one bug and runs seeds; returns the row of the table."""
    number, name, what, masked = bug
    here = folder / str(number)
    here.mkdir()
    binary = here / "tarn-sim"
    kind = ["--world" if number >= OF_WORLD else "--core"] + ["--keys"] * (number >= OF_KEYS)
    kind += ["--points"] * (name == "points")
    kind += ["--standby"] * (name == "standby")
    if number >= OF_WORLD:
        link_world(build, here, number, binary)
    else:
        objects = compile_all(changed, here, number)
        base = str(build / "src/base/libbase.a")
        own = build / "libyyjson.a"  # where the system has none
        subprocess.run(["gcc", *objects, *common, base, str(own) if own.exists() else "-lyyjson",
                        *LIBRARIES, "-o", str(binary)], check=True)
    budget = max(seconds // 4, 1) if masked else seconds
    if model:
        why = rejection(binary, here, seconds)
        seed = re.match(r"seed (\d+)", why)
        return {"number": number, "name": name, "what": what, "runs": 0, "caught": bool(seed),
                "invariant": why, "seeds": int(seed[1]) if seed else 0, "masked": masked}
    done = subprocess.run([str(binary), *kind, "--seed", "1", "--runs", "10000000", "--jobs", "1",
                           "--seconds", str(budget), "--quiet"], capture_output=True, text=True,
                          check=False)
    found = re.search(r"^FAILED \w+ seed (\d+) (\S+): (.*)$", done.stdout, re.M)
    runs = re.search(r"^sim \w+: (\d+) runs", done.stdout, re.M)
    row = {"number": number, "name": name, "what": what, "runs": int(runs[1]) if runs else 0,
           "caught": bool(found), "invariant": "", "seeds": 0, "masked": masked}
    if found:
        row["seeds"] = int(found[1])
        row["invariant"] = found[2]
        asserted = re.search(r"^(\S+): assertion failed: (.*)$", done.stderr, re.M)
        if asserted:
            row["invariant"] = "assertion `" + asserted[2] + "`"
    return row


def show(report, row):
    name = f"bug {row['number']} {row['name']}"
    if row["masked"] and not row["caught"]:
        report.skip(name, f"not seen in {row['runs']} runs: {row['masked']}")
        return
    seen = f"seed {row['seeds']}: {row['invariant']}" if row["caught"] \
        else f"not caught in {row['runs']} runs"
    report.check(name, row["caught"], f"{row['what']}; {seen}")


def markdown(rows, path, seconds):
    lines = ["# The bug zoo", "",
             "Bugs that implementations really had, put back one at a time; how many runs of the",
             "simulator it takes to see each.  Made by `./dev zoo --markdown`;",
             f"seeds count from 1, and each bug had {seconds} s of one core at most.", "",
             "| n | bug | what is wrong | seen as | seeds |", "|--:|:--|:--|:--|--:|"]
    for row in rows:
        seen = row["invariant"] if row["caught"] else "**not seen**"
        seeds = str(row["seeds"]) if row["caught"] else f"> {row['runs']}"
        lines.append(f"| {row['number']} | {row['name']} | {row['what']} | {seen} | {seeds} |")
    caught = sum(row["caught"] for row in rows)
    lines += ["", f"{caught} of {len(rows)} are seen. Of the others:", ""]
    lines += [f"- {row['number']}: {row['masked'] or 'too rare for this time'}" for row in rows
              if not row["caught"]]
    pathlib.Path(path).write_text("\n".join(lines) + "\n")


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("build")
    parser.add_argument("--bug", type=int, action="append", default=[])
    parser.add_argument("--expected", action="store_true", help="leave out what hardly is seen")
    parser.add_argument("--seconds", type=int, default=40)
    parser.add_argument("--jobs", type=int, default=2)
    parser.add_argument("--markdown")
    parser.add_argument("--model", action="store_true", help="the model judges")
    options = parser.parse_args()
    chosen = [b for b in bugs() if b[0] in options.bug or (not options.bug and not
                                                           (options.expected and b[3]))]
    build = pathlib.Path(options.build).resolve()
    same, changed = sources()
    rows, report = [], runner.Report()
    for bug in bugs():
        if bug not in chosen and not options.bug:
            report.skip(f"bug {bug[0]} {bug[1]}", f"hardly seen: {bug[3]}")
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        common = compile_all(same, folder, 0)
        with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
            for row in pool.map(lambda bug: hunt(bug, common, changed, folder, build,
                                                 options.seconds, options.model), chosen):
                rows.append(row)
                show(report, row)
    if options.markdown:
        markdown(rows, options.markdown, options.seconds)
    return report.end()


if __name__ == "__main__":
    sys.exit(main())
