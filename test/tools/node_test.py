# SPDX-License-Identifier: Apache-2.0
"""test/support/node.py: how a process may end, and how it may not."""

import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))

import node  # noqa: E402
import runner  # noqa: E402

SERVES = "echo up; while sleep 0.05; do :; done"


def outcome(script, *acts):
    """Of a test that starts the script for each act, and then removes the log."""
    def test():
        folder = tempfile.mkdtemp()
        child = node.Process(["sh", "-c", script], f"{folder}/child.log")
        for number, act in enumerate(acts):
            child.launch()
            child.wait_until(lambda number=number: child.said().count("up\n") > number)
            act(child)
        child.kill()
        shutil.rmtree(folder)

    result = runner.attempt("t", test)
    return result.verdict, result.text


def crash(child):
    os.kill(child.process.pid, signal.SIGKILL)
    child.process.wait()


class Ends(unittest.TestCase):
    def test_by_the_test(self):
        self.assertEqual(outcome(f"trap 'exit 0' TERM; {SERVES}", node.Process.stop,
                                 node.Process.kill), ("ok", ""))

    def test_a_death_is_remembered_after_a_restart(self):
        verdict, text = outcome(SERVES, crash, node.Process.kill)
        self.assertEqual(verdict, "not ok")
        self.assertIn("child died with status -9", text)

    def test_a_bad_status_at_the_stop(self):
        self.assertIn("status 23", outcome(f"trap 'exit 23' TERM; {SERVES}", node.Process.stop)[1])

    def test_a_sanitizer_speaks(self):
        verdict, text = outcome(f"echo ERROR: LeakSanitizer; {SERVES}", node.Process.kill)
        self.assertEqual(verdict, "not ok")
        self.assertIn("ERROR: LeakSanitizer", text)

    def test_a_stop_that_takes_too_long(self):
        self.assertIn("did not stop", outcome(f"trap '' TERM; {SERVES}",
                                              lambda child: child.stop(0.1))[1])


class Pauses(unittest.TestCase):
    def test_no_thread_runs_afterwards(self):
        threads = ("import threading, time\n"
                   "for _ in range(50): threading.Thread(target=time.sleep, args=(600,)).start()\n"
                   "print(flush=True)")
        with subprocess.Popen([sys.executable, "-c", threads], stdout=subprocess.PIPE) as child:
            try:
                child.stdout.readline()
                stats = list(pathlib.Path(f"/proc/{child.pid}/task").glob("*/stat"))
                for _ in range(100):
                    node.pause_all([child])
                    self.assertEqual([each.read_text().rsplit(") ", 1)[1][0] for each in stats],
                                     ["T"] * 51)
                    child.send_signal(signal.SIGCONT)
            finally:
                child.kill()

    def test_a_process_that_has_stopped_or_ended_is_not_waited_for(self):
        def pause_often(child):
            child.pause()
            child.pause()
            child.signal(signal.SIGKILL)
            node.pause_all([child.process])

        self.assertEqual(outcome(SERVES, pause_often), ("ok", ""))


if __name__ == "__main__":
    unittest.main()
