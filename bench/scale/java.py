# SPDX-License-Identifier: Apache-2.0
"""Iceberg's Java library on the same table, with the jars of test/clients/rck."""

import glob
import os
import subprocess
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
KIT = os.path.join(os.path.dirname(os.path.dirname(HERE)), "test", "clients", "rck")


def jars() -> list[str]:
    """They are fetched at the first use."""
    folder = os.path.join(os.path.dirname(os.path.dirname(HERE)), ".cache", "rck", "lib")
    if not glob.glob(f"{folder}/*.jar"):
        subprocess.run(["mvn", "-q", "-B", "-f", f"{KIT}/pom.xml", "dependency:copy-dependencies",
                        f"-DoutputDirectory={folder}"], check=True, stdout=2)
    return glob.glob(f"{folder}/*.jar")


def run(uri: str, warehouse: str, work: str) -> tuple[float, int]:
    """CPU seconds and files, in a JVM with its default settings: see JavaScale.java."""
    path = ":".join(jars())
    with tempfile.TemporaryDirectory() as folder:
        java = ["java", "-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-cp", f"{folder}:{path}"]
        subprocess.run([*java, "org.eclipse.jdt.internal.compiler.batch.Main", "-17", "-nowarn",
                        "-proc:none", "-cp", path, "-d", folder, f"{HERE}/JavaScale.java"],
                       check=True)
        seconds, files = subprocess.run([*java, "JavaScale", uri, warehouse, work], check=True,
                                        stdout=subprocess.PIPE, text=True).stdout.split()
    return float(seconds), int(files)
