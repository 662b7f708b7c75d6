#!/usr/bin/env python3
"""Converts a manual of docs/man from Markdown to scdoc, from standard input to standard output.

It knows headings, paragraphs, bullets, tables, fenced code, `code`, **bold**, *italics* and links.
A single bullet with indented paragraphs below it is an entry, such as an option with its description.

go-md2man and lowdown print such an entry as a bullet, and a link with its relative address. Their own
syntax for entries is not CommonMark, so the same file would no longer read well as a web page.
"""

import posixpath
import re
import sys

BLOCK = re.compile(r"^```.*\n(?:.*\n)*?```\n|(?:^.+\n)+", re.M)
INLINE = re.compile(
    r"`(?P<code>[^`]+)`"
    r"|\*\*(?P<bold>[^*`]+)\*\*"
    r"|\*(?P<italic>[^*`]+)\*"
    r"|\[(?P<label>[^][]+)\]\((?P<file>[^)#]*)[^)]*\)"
    r"|\\?(?P<character>.)"
)
UNSUPPORTED = re.compile(r" *(?:\d+\. |[>.*+] |```|####)| {3}")


def escape(text: str) -> str:
    return re.sub(r"[\\*_]", r"\\\g<0>", text)


def convert_link(label: str, file: str) -> str:
    """A reader of man cannot follow a link, so one that leaves the page names its target."""
    if not file:
        return f"*{escape(label)}*"
    if "/" in file:
        path = posixpath.normpath(posixpath.join("docs/man", file))
        return escape(path if label == path else f"{label} ({path})")
    name, section, _ = file.rsplit(".", 2)
    manual = f"*{name}*({section})"
    return manual if label.startswith(name) else f"{escape(label)} [{manual}]"


def convert_span(span: "re.Match[str]") -> str:
    if span["code"] or span["bold"]:
        return f"*{escape(span['code'] or span['bold'])}*"
    if span["italic"]:
        return f"_{escape(span['italic'])}_"
    if span["label"]:
        return convert_link(span["label"], span["file"])
    if span[0] in "`*":
        sys.exit(f"this text has an unpaired or nested {span[0]}: {span.string}")
    return escape(span["character"])


def convert_text(text: str) -> str:
    line = INLINE.sub(convert_span, " ".join(text.split()))
    return re.sub(r"^[][|#;-]", r"\\\g<0>", line)  # these would begin a block of scdoc


def convert_table(block: str) -> str:
    head, _, *rows = ([convert_text(cell) for cell in row.split("|")[1:-1]] for row in block.splitlines())
    return "\n".join(["[[ " + "\n:[ ".join(head), *("|  " + "\n:  ".join(row) for row in rows)])


def convert_block(block: str) -> str:
    if block.startswith("```"):
        return "```\n" + block.split("\n", 1)[1].rstrip().replace("\\", "\\\\")
    if UNSUPPORTED.match(block):
        sys.exit(f"a manual cannot have this kind of Markdown:\n{block}")
    if block.startswith("#"):
        return block[1:].strip()  # the title becomes scdoc's first line
    if block.startswith("|"):
        return convert_table(block)
    indent = "\t" if block.startswith("  ") else ""
    text, *bullets = map(convert_text, re.split(r"(?m)^ *- ", block))
    return "\n".join(indent + line for line in [text, *("- " + bullet for bullet in bullets)] if line)


def main() -> None:
    blocks = BLOCK.findall(sys.stdin.read())
    for block, following in zip(blocks, [*blocks[1:], ""]):
        if block.startswith("- ") and "\n- " not in block and following.startswith("  "):
            print(convert_text(block[2:]))
        else:
            print(convert_block(block), end="\n\n")


if __name__ == "__main__":
    main()
