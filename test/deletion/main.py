#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""No file is deleted that somebody needs: see README.md."""

import os
import sys
import tempfile
import warnings

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path += [os.path.join(HERE, "..", each) for each in ("support", "stores", "openapi")]
warnings.filterwarnings("ignore")

import runner  # noqa: E402

if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="tarn-deletion-") as settings:
        # No client may look for keys, or read the user's settings.
        os.environ.update(AWS_EC2_METADATA_DISABLED="true", XDG_CONFIG_HOME=settings)
        sys.exit(runner.main(runner.discover(HERE), runner.parser(__doc__, jobs=2).parse_args(),
                             limit_s=3600 if runner.LONG else 400, processes=True))
