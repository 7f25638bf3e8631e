# SPDX-License-Identifier: Apache-2.0
"""Options for the engines and servers in Java that tests start."""

# They live for a minute and get little data, so their time goes into loading classes. The
# optimizing compiler never pays off, and the check of the byte code is a fifth of a start of Spark.
SHORT_LIVED = ["-XX:TieredStopAtLevel=1", "-XX:+UnlockDiagnosticVMOptions",
               "-XX:-BytecodeVerificationRemote"]
QUICK = [*SHORT_LIVED, "-XX:+UseSerialGC"]
