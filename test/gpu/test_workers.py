# SPDX-License-Identifier: Apache-2.0
"""Real workers with a topology, and the programs that they start."""

import os
import pathlib
import time

import harness
import runner
from fleet import topology
from machines import machine_file, site
from waiting import until

CPUS = (sorted(os.sched_getaffinity(0)) + [1023])[:2]
# It notes who has which device, ignores SIGTERM, and ends when its file is there.
HOLDER = """
import json, os, pathlib, signal, sys, time
task = json.load(sys.stdin)
folder = pathlib.Path(sys.argv[0]).parent
signal.signal(signal.SIGTERM, signal.SIG_IGN)
for gpu in task.get("gpus", []):
    note = folder / gpu
    if note.exists() and os.path.exists(f"/proc/{note.read_text()}"):
        (folder / "twice").touch()
    note.write_text(str(os.getpid()))
(folder / f"begun-{task['id']}-{task['attempt']}").touch()
while not (folder / task["input"]["until"]).exists():
    time.sleep(0.02)
(folder / f"memory-{task['id']}").write_text(open("/proc/self/numa_maps").readline()
                                             if os.path.exists("/proc/self/numa_maps") else "")
print(json.dumps({"devices": os.environ["CUDA_VISIBLE_DEVICES"],
                  "cpus": sorted(os.sched_getaffinity(0))}))
"""


def offer(lake, *flags):
    return lake.worker("--queue", "default", "--run", f"hold={lake.program('hold', HOLDER)}",
                       "--topology", machine_file(lake.world.folder, CPUS), *flags)[0]


def submit(lake, gpus, end, **more):
    return lake.call("POST", "/management/v1/tasks", {
        "kind": "hold", "need": {"gpu": gpus}, "input": {"until": end}, **more})["id"]


def begun(lake, task, attempt=1):
    until(pathlib.Path(lake.world.folder, f"begun-{task}-{attempt}").exists)


def test_a_program_gets_its_devices_and_their_hours_are_counted():
    with site() as lake:
        offer(lake, "--label", "zone=a")
        tasks = []
        for gpus in 1, 2, 0:
            tasks.append(submit(lake, gpus, "end", require={"zone": "a"}))
            begun(lake, tasks[-1])
        drawn = lake.tarn("job", "workers", "--topology").splitlines()
        assert drawn[2].split()[:6] == ["0", "X", "L2", "NODE", "NODE", "busy"], drawn
        assert drawn[3].split()[5:] == ["free", "0", str(CPUS[0]), "GPU-1a"], drawn
        assert lake.json("job", "workers", "--topology")[0]["gpus-busy"] == [0, 2, 3]
        for need, why in (
                (["--need", "gpu=8"], "has 8 GPUs"), (["--need", "gpu=2"], "has 2 GPUs free"),
                (["--need", "gpu=1", "--require", "zone=b"], "has the label zone=b")):
            lake.tarn("job", "create", "j", "hold", "--overwrite", *need)
            task = lake.json("job", "run", "j")["id"]
            assert lake.state(task)["waiting"] == f"no worker of its queue {why}"
            assert why in lake.tarn("job", "tasks")
            lake.tarn("job", "cancel", task)
        pathlib.Path(lake.world.folder, "end").touch()
        allowed = os.sched_getaffinity(0)
        assert [lake.wait(task) for task in tasks] == [
            {"devices": "GPU-0a", "cpus": CPUS[:1]},
            {"devices": "GPU-2a,GPU-3a", "cpus": sorted({CPUS[1]} & allowed or allowed)},
            {"devices": "", "cpus": sorted(allowed)}]
        policies = [pathlib.Path(lake.world.folder, f"memory-{task}").read_text() for task in tasks]
        if policies[0] and "memory near" not in lake.tarn("job", "logs", tasks[0]):
            assert ["prefer" in each for each in policies] == [True, True, False], policies
        else:
            runner.leave_out("the binding of memory", "the kernel allows no NUMA policy here")
        held = sum(gpus * (task["ended-ms"] - task["started-ms"])
                   for gpus, task in zip((1, 2), map(lake.state, tasks)))
        whole = lake.admin.changed(warehouse="")  # the tasks belong to no warehouse
        assert whole.json("cost", "report")["total"]["gpu-ms"] == held > 0
        assert "GPU-Hours" in whole.tarn("cost", "export")


def test_no_device_is_given_twice():
    """After a restart of the node, and while the program of a killed worker still runs."""
    with site() as lake:
        worker = offer(lake, "--name", "w0")
        first = submit(lake, 2, "end")
        begun(lake, first)
        lake.world.kill()
        lake.world.start()
        second = submit(lake, 2, "end")
        begun(lake, second)
        assert [lake.state(task)["gpus"] for task in (first, second)] == [[0, 1], [2, 3]]
        worker.kill()
        worker.launch()
        for task in first, second:
            begun(lake, task, 2)
        assert "another process has the GPU" in until(
            lambda: time.sleep(0.2) or "it waits" in (said := lake.tarn("job", "logs", first))
            and said)
        pathlib.Path(lake.world.folder, "end").touch()
        lake.wait(first)
        assert not pathlib.Path(lake.world.folder, "twice").exists()


def test_a_new_leader_gives_no_device_twice():
    with harness.fresh_group() as group:
        def post(path, body):
            code, answer = harness.request(group.leader().api, "POST", f"/management/v1/{path}",
                                           body)
            assert code == 200, answer
            return answer

        def claim():
            post("tasks", {"kind": "x", "need": {"gpu": 2}})
            return [task["gpus"] for task in post("workers/w/claim", {"session": session})["tasks"]]

        group.three()
        session = post("workers", {"name": "w", "capacity": {"gpu": 4}, "lease-ms": 600_000,
                                   "topology": topology(4, 2)})["session"]
        assert claim() == [[0, 1]]
        group.leader().kill()
        assert (claim(), claim()) == ([[2, 3]], [])


def test_processes_of_another_session_end_with_their_task():
    """As those of torchrun. They have not kept the lock."""
    with site() as lake:
        lake.worker("--queue", "default", "--gpus", "1", "--run",
                    "hold=" + str(lake.program("p", """
import json, subprocess
shell = subprocess.Popen("sleep 60 & echo $!; wait", shell=True, start_new_session=True,
                         stdout=subprocess.PIPE)
print(json.dumps({"pid": int(shell.stdout.readline())}))
""")))
        assert not os.path.exists(f"/proc/{lake.wait(submit(lake, 1, ''))['pid']}")


def test_a_number_and_a_uuid_are_one_device():
    with site() as lake:
        offer(lake, "--gpus", "1")
        begun(lake, submit(lake, 1, "end"))
        lake.worker("--queue", "default", "--gpus", "device=0",
                    "--run", f"hold={lake.world.folder}/hold")
        second = submit(lake, 1, "end")
        until(lambda: "waits until" in lake.state(second).get("progress", {}).get("phase", ""))
        pathlib.Path(lake.world.folder, "end").touch()
        assert lake.wait(second)["devices"] == "0"


def test_which_gpus_are_offered():
    with site() as lake:
        file = machine_file(lake.world.folder, CPUS)

        def ids(*flags):
            return [gpu["id"] for gpu in lake.worker(*flags)[1]["topology"]["gpus"]]

        assert ids("--topology", file, "--gpus", "device=3,GPU-0a") == ["GPU-3a", "GPU-0a"]
        assert ids("--gpus", "--topology", file) == [f"GPU-{at}a" for at in range(4)]
        os.environ["CUDA_VISIBLE_DEVICES"] = "2,1"
        try:
            assert ids("--topology", file) == ["GPU-2a", "GPU-1a"]
        finally:
            del os.environ["CUDA_VISIBLE_DEVICES"]
        assert len(ids("--gpus", "1")) == 1
        for flags, said in ((["--topology", file, "--gpus", "5"], "only 4 GPUs"),
                            (["--topology", file, "--gpus", "device=1,1"], "twice"),
                            (["--topology", file, "--gpus", "device=9"], "no GPU '9'"),
                            (["--gpus", "device=NoDevFiles"], "no GPU 'NoDevFiles'"),
                            (["--topology", __file__], "cannot read"),
                            (["--label", "zone"], "NAME=VALUE")):
            assert said in lake.tarn("worker", *flags, code=2), flags
