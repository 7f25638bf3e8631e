# SPDX-License-Identifier: Apache-2.0
"""What a cluster needs beside the real programs of control_plane.py."""
