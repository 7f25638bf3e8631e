# SPDX-License-Identifier: Apache-2.0
"""A lake with workers that offer GPUs which do not exist."""

import os
import pathlib
import sys
from typing import Any

import runner
from compactions import Compactions
from waiting import until
from world import Worker

POLARS = runner.ROOT / "contrib/rewrite-with-polars.py"
# Programs of workers begin with `#!/usr/bin/env python3`.
os.environ["PATH"] = f"{os.path.dirname(sys.executable)}:{os.environ['PATH']}"


class Site(Compactions):
    def worker(self, *flags: object) -> tuple[Worker, Any]:
        """The process, and its row once it has registered."""
        worker = self.world.worker(*flags)
        return worker, until(lambda: [
            each for each in self.call("GET", "/management/v1/workers")["workers"]
            if each["name"] == worker.name])[0]

    def state(self, task: int) -> Any:
        return self.call("GET", f"/management/v1/tasks/{task}")

    def program(self, name: str, text: str) -> pathlib.Path:
        path = pathlib.Path(self.world.folder, name)
        path.write_text(f"#!{sys.executable}\n{text}")
        path.chmod(0o755)
        return path


def site(*flags: str) -> Site:
    return Site(*(flags or ("--maintenance", "off")))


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
        f'<u64values length="{len(values)}">{values}</u64values></distances2hetero></topology>\n',
        encoding="utf-8-sig", newline="\r\n")  # as an editor on Windows saves it
    return path
