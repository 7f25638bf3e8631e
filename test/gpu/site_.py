# SPDX-License-Identifier: Apache-2.0
"""A node with workers that offer GPUs which do not exist."""

import contextlib
import json
import os
import pathlib
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

import runner
from node import TARN, Process
from waiting import until
from world import World

POLARS = runner.ROOT / "contrib/rewrite-with-polars.py"
# Programs of workers begin with `#!/usr/bin/env python3`.
os.environ["PATH"] = f"{os.path.dirname(sys.executable)}:{os.environ['PATH']}"


class Site(World):
    def tarn(self, *words: object, code: int = 0) -> str:
        done = subprocess.run([TARN, *map(str, words), "--uri", self.node.uri],
                              capture_output=True, text=True, timeout=240, check=False)
        assert done.returncode == code, done
        return done.stderr if code else done.stdout

    def json(self, *words: object) -> Any:
        return json.loads(self.tarn(*words, "-o", "json"))

    def worker(self, *flags: object) -> tuple[Process, Any]:
        """The process, and its row once it has registered."""
        worker = self.start_worker(None, *map(str, flags))
        return worker, until(lambda: [
            each for each in self.call("GET", "/management/v1/workers")["workers"]
            if each["name"] == worker.name])[0]

    def task(self, number: int) -> Any:
        return self.call("GET", f"/management/v1/tasks/{number}")

    def program(self, name: str, text: str) -> pathlib.Path:
        path = pathlib.Path(self.folder, name)
        path.write_text(f"#!{sys.executable}\n{text}")
        path.chmod(0o755)
        return path

    def files(self, name: str) -> list[str]:
        return [task.file.file_path.removeprefix("file://")
                for task in self.catalog.load_table(("ns", name)).scan().plan_files()]


@contextlib.contextmanager
def site(*flags: str) -> Iterator[Site]:
    with contextlib.closing(Site(TARN, runner.scratch("tarn-gpu-"),
                                 *(flags or ("--maintenance", "off")))) as made:
        yield made


def machine_file(folder: str, cpus: list[int]) -> pathlib.Path:
    """hwloc's XML of two packages with one of these processors and two linked GPUs each."""
    def sets(*numbers: int) -> str:
        mask = sum(1 << number for number in numbers)
        text = ",".join(f"{mask >> at & 0xffffffff:#010x}" for at in range(992, -1, -32))
        return f'cpuset="{text}" complete_cpuset="{text}" nodeset="0x1" complete_nodeset="0x1"'

    def gpu(number: int) -> str:
        return (f'<object type="PCIDev" gp_index="{20 + number}" pci_busid="0000:0{number // 2}:'
                f'0{number}.0" pci_type="0302 [10de:1db8] [10de:131d] a1" pci_link_speed="16">'
                f'<object type="OSDev" gp_index="{30 + number}" name="nvml{number}" osdev_type="1">'
                f'<info name="NVIDIAUUID" value="GPU-{number}a"/></object></object>')

    packages = "".join(
        f'<object type="Package" os_index="{at}" gp_index="{3 + at}" {sets(cpu)}>'
        f'<object type="PU" os_index="{cpu}" gp_index="{5 + at}" {sets(cpu)}/>'
        f'<object type="Bridge" gp_index="{7 + at}" bridge_type="0-1" depth="0" '
        f'bridge_pci="0000:[0{at}-0{at}]">{gpu(2 * at)}{gpu(2 * at + 1)}</object></object>'
        for at, cpu in enumerate(cpus))
    indexes = "".join(f"OSDev:{30 + number} " for number in range(4))
    values = "".join(f"{50000 * (a // 2 == b // 2)} " for a in range(4) for b in range(4))
    path = pathlib.Path(folder, "machine.xml")
    path.write_text(
        '<?xml version="1.0" encoding="UTF-8"?>\n<!DOCTYPE topology SYSTEM "hwloc2.dtd">\n'
        f'<topology version="2.0"><object type="Machine" os_index="0" gp_index="1" {sets(*cpus)}>'
        f'<object type="NUMANode" os_index="0" gp_index="2" {sets(*cpus)}/>{packages}</object>'
        '<distances2hetero nbobjs="4" kind="25" name="NVLinkBandwidth">'
        f'<indexes length="{len(indexes)}">{indexes}</indexes>'
        f'<u64values length="{len(values)}">{values}</u64values></distances2hetero></topology>\n')
    return path
