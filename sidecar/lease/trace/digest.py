#!/usr/bin/env python3
"""digest.py OUTPUT MACHINE FILE...: identifies a core by a digest of its sources and its target machine."""

import hashlib
import pathlib
import sys

output, machine, *files = sys.argv[1:]
digest = hashlib.sha256(machine.encode() + b"".join(pathlib.Path(path).read_bytes() for path in files))
pathlib.Path(output).write_text(
    "/* Made from sidecar/lease/core at build time. */\n#pragma once\n"
    f'#define CORE_DIGEST "{digest.hexdigest()[:32]}"\n',
    encoding="ascii",
)
