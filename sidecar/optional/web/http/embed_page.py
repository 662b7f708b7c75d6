#!/usr/bin/env python3
"""Joins the dashboard's files into one page, in a C header: embed_page.py OUTPUT HTML CSS JS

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


def main(output: str, html: str, css: str, js: str) -> None:
    page, style, script = (pathlib.Path(path).read_text("utf-8") for path in (html, css, js))
    page, style = inline(page, '<link rel="stylesheet" href="dashboard.css">', "style", style)
    # An inline script cannot be deferred, so it goes after the elements that it uses.
    script_tag = '<script src="dashboard.js" defer></script>'
    page = page.replace(f"{script_tag}\n", "").replace("</html>", f"{script_tag}\n</html>")
    page, script = inline(page, script_tag, "script", script)
    policy = (
        f"default-src 'none'; style-src {style}; script-src {script}; connect-src 'self'; "
        "img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    )
    data = page.encode()
    lines = [", ".join(str(byte) for byte in data[i : i + 32]) for i in range(0, len(data), 32)]
    pathlib.Path(output).write_text(
        "/* Made from dashboard.html, .css and .js at build time. */\n#pragma once\n"
        f'#define PAGE_POLICY "{policy}"\n'
        "static const unsigned char page_html[] = {\n" + ",\n".join(lines) + ", 0};\n"
    )


if __name__ == "__main__":
    main(*sys.argv[1:])
