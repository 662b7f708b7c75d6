#!/usr/bin/env python3
"""Joins a page's files into one, in a C header: embed_page.py OUTPUT HTML CSS JS...

Style and script are inlined, and the policy names their hashes. So a browser runs and shows nothing else."""

import base64
import hashlib
import pathlib
import sys


def inline(page: str, reference: str, tag: str, text: str) -> tuple[str, str]:
    assert page.count(reference) == 1, reference
    assert f"</{tag}" not in text
    digest = base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()
    return page.replace(reference, f"<{tag}>{text}</{tag}>"), f"'sha256-{digest}'"


def read(path: str) -> str:
    return pathlib.Path(path).read_text("utf-8")


def main(output: str, html: str, css: str, *scripts: str) -> None:
    name = pathlib.Path(html).stem
    page, style = inline(read(html), '<link rel="stylesheet" href="page.css">', "style", read(css))
    # An inline script cannot be deferred, so it goes after the elements that it uses.
    tags = "".join(f'<script src="{pathlib.Path(path).name}" defer></script>\n' for path in scripts)
    assert tags in page
    page = page.replace(tags, "").replace("</html>", f"{tags}</html>")
    page, script = inline(page, tags, "script", "".join(map(read, scripts)))
    policy = (
        f"default-src 'none'; style-src {style}; script-src {script}; connect-src 'self'; "
        "img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    )
    data = page.encode()
    lines = [", ".join(str(byte) for byte in data[i : i + 32]) for i in range(0, len(data), 32)]
    pathlib.Path(output).write_text(
        f"/* Made from {name}.html and its style and scripts at build time. */\n#pragma once\n"
        f'#define {name.upper()}_POLICY "{policy}"\n'
        f"static const unsigned char {name}_html[] = {{\n" + ",\n".join(lines) + ", 0};\n"
    )


if __name__ == "__main__":
    main(*sys.argv[1:])
