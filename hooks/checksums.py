#!/usr/bin/env python3
"""Size and checksum (FNV-1a, 64 bits) of each file, as a C header: checksums.py OUTPUT FILE..."""
import pathlib
import sys


def fnv1a(data: bytes) -> int:
    h = 14695981039346656037
    for byte in data:
        h = (h ^ byte) * 1099511628211 % 2**64
    return h


def main(output: str, files: list[str]) -> None:
    lines = ["/* Made at build time. */", "#pragma once", "static const struct { uint64_t size, sum; } shipped_hooks[] = {"]
    for data in (pathlib.Path(file).read_bytes() for file in files):
        lines.append(f"    {{{len(data)}, UINT64_C({fnv1a(data)})}},")
    pathlib.Path(output).write_text("\n".join(lines + ["};", ""]), encoding="ascii")


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2:])
