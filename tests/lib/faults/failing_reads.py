"""Runs a verb again and again. Each time another of its statements or files fails (failing_reads.c)."""

import collections
import dataclasses
import re

LOCK_TIMEOUT, KILLED, LOST = ERRORS = 1205, 1317, 2013
TURNS_MAX = 3  # of a statement that is sent many times

# No result depends on these, so their failure needs no word.
OPTIONAL = re.compile(
    r"CALL galera_lease\.log_less|ROLLBACK|SELECT revision, |SELECT CURRENT_USER\(\), @@socket"
    r"|UPDATE galera_lease\.schema_lock"  # its release: the lock times out
    r"|SHOW PROCESSLIST"  # it only limits our load on a stalled node
)
# The files of the kernel and of OpenSSL, and a log that only adds a quote to a finding.
OPTIONAL_FILE = re.compile(r"^/(proc|sys|dev)/|/ssl/|/controller\.log$")
NAMES_STATEMENT = re.compile(
    r"injected fault|[Ss]erver has gone away|Lost connection|TLS/SSL error|failed with error \d"
    r"|the revision of the schema cannot be read|a write had no answer"
)
ALL_CLEAR = re.compile(r"^LEASE OK|: no mistakes found")
# Conclusions and advice that a failed read must never cause.
UNFOUNDED = re.compile(
    r"galera-lease (init|forget|release|run|files seed|files off)(?!:)|--force|--accept-|--change-password"
    r"|--i-stopped-it|ALTER |SET GLOBAL|REVOKE|DROP |openssl rand|systemctl (stop|restart)|scp -rp"
    r"|earlier version|no sidecar|there is no|is missing(?! or not executable)|nobody|[Nn]o member leads"
    r"|did not write|is ready|does not work|Nothing to change|no stored files"
)

Read = collections.namedtuple("Read", "kind failed key text")


@dataclasses.dataclass
class Result:
    code: int
    output: str
    log: bytes
    effect: object = None  # what the verb has left behind

    def reads(self, kind):
        entries = (e.split(" ", 3) for e in self.log.decode(errors="replace").split("\0") if e)
        return [Read(k, failed == "1", key, text) for k, failed, key, text in entries if k == kind]

    def warnings(self):
        lines = re.findall(r"(?m)^.*(?:FAIL  |WARN  |[Ww]arning: |ALARM).*", self.output)
        return {re.sub(r"[\d.]+", "N", line)[:60] for line in lines}


def find_fault(normal, got, named):
    """Says what is wrong with a run in which a read has failed. NAMED: its output has that error."""
    if got.code not in range(7):
        return "it has crashed"
    unfounded = {m[0] for m in UNFOUNDED.finditer(got.output) if m[0] not in normal.output}
    if unfounded:
        return f"it says {unfounded}"
    if normal.code != 0 and got.code == 0:
        return "it succeeds"
    if (normal.code != 0 or got.code == 0) and got.effect != normal.effect:
        return f"it leaves {got.effect}, not {normal.effect}"
    if named:
        # A backup's lock makes a pulse time out. That is the answer to this probe.
        is_answer = re.search(rf"refuses pulses: .*error {LOCK_TIMEOUT}", got.output)
        return "it says OK" if ALL_CLEAR.search(got.output) and not is_answer else None
    if got.code != normal.code or normal.warnings() - got.warnings():
        return "the result differs, and the error is not named"
    return None


def judge_statement(normal, got):
    reads = got.reads("statement")
    at = next(i for i, read in enumerate(reads) if read.failed)
    named = NAMES_STATEMENT.search(got.output)
    repeated = any(later.key == reads[at].key and not later.failed for later in reads[at + 1 :])
    silent = not (named or repeated or OPTIONAL.search(reads[at].text))
    return find_fault(normal, got, named) or ("the error is dropped" if silent else None)


def sweep_statements(run, normal, errors=ERRORS, turns=TURNS_MAX, rotate=False, lasting=False):
    """RUN takes environment variables, and returns a Result. ROTATE: each statement gets only one of the
    ERRORS. LASTING: it fails each time that it is sent. Returns the faults."""
    seen, faults, injected = collections.Counter(), [], 0
    for index, read in enumerate(normal.reads("statement")):
        seen[read.key] += 1
        if seen[read.key] > turns:
            continue
        for error in [errors[index % len(errors)]] if rotate else errors:
            got = run(FAILING_STATEMENT=f"{read.key} {0 if lasting else seen[read.key]} {error}")
            if not any(r.failed for r in got.reads("statement")):
                continue  # this run needed fewer polls
            injected += 1
            if fault := judge_statement(normal, got):
                faults.append(describe(f"{error} at turn {seen[read.key]} of {read.text!r}", fault, got))
    assert injected > len(seen) / 2 or not seen, "the statements differ from run to run"
    print(f"{injected} failed statements")
    return faults


def sweep_files(run, normal):
    faults = []
    paths = {read.text for read in normal.reads("file") if not OPTIONAL_FILE.search(read.text)}
    assert paths, "the library is not loaded"
    for path in sorted(paths):
        got = run(FAILING_FILE=path)
        if not any(r.failed for r in got.reads("file")):
            continue
        named = path in got.output
        if fault := find_fault(normal, got, named) or (None if named else "the error is dropped"):
            faults.append(describe(path, fault, got))
    print(f"{len(paths)} failed files")
    return faults


def describe(what, fault, got):
    output = re.sub(r"(?m)^(OK|SKIP|NOTE) .*\n( +do: .*\n)?", "", got.output)
    return f"== {what}: {fault}; exit {got.code}\n{output}"
