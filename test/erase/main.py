#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Erasures, and the readers of tables: see README.md."""

import os
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path += [os.path.join(HERE, "..", each)
             for each in ("support", "delta", "engines", "spark", "standby", "compact")]
# No client may look for keys or send figures anywhere.
os.environ.update(AWS_EC2_METADATA_DISABLED="true", DO_NOT_TRACK="1")

import runner  # noqa: E402

if __name__ == "__main__":
    sys.exit(runner.main(runner.discover(HERE), runner.parser(__doc__).parse_args(), limit_s=300))
