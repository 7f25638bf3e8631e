# SPDX-License-Identifier: Apache-2.0
"""Options for the engines and servers in Java that tests start."""

# They live for a minute and get little data, so their time goes into loading classes. The
# optimizing compiler never pays off, and the check of the byte code is a fifth of a start of Spark.
# Without that compiler Java would keep only 48 MB of compiled code. By default it also collects all
# garbage whenever the loaded classes have grown by a step.
SHORT_LIVED = ["-XX:TieredStopAtLevel=1", "-XX:ReservedCodeCacheSize=256m",
               "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote",
               "-XX:MetaspaceSize=400m"]
QUICK = [*SHORT_LIVED, "-XX:+UseSerialGC"]
