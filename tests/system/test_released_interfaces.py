"""What users wrote against the last release keeps working. Both builds show their names in the same state,
and this build may only add some, apart from the retired objects of the schema."""

import json
import re
import subprocess

import pytest

from database.installed_schema import drop_schema
from members import released
from members.member_http import HTTP_PORT, fetch, status_code
from members.member_steps import run_init, run_verb, start_follower, start_leader
from members.mixed_versions import RETIRED, use_release, use_this_build
from members.sidecars import BINARY, wait_for
from members.synced import add_member, mark_as_seed, wait_ready, wait_state, write

pytestmark = pytest.mark.ci

JSON_VERBS = "list", "status", "check", "history", "run --print-config", "files", "files show 1"
SCHEMA_QUERIES = (
    # Programs may read the columns of SELECT * by their position. No role reads the two internal views.
    "table_name, column_name, ordinal_position FROM information_schema.columns"
    " WHERE table_name NOT IN ('member_ages', 'current_details') AND table_schema",
    "routine_name, routine_type, (SELECT GROUP_CONCAT(parameter_mode, data_type ORDER BY ordinal_position)"
    " FROM information_schema.parameters WHERE specific_schema = routine_schema"
    " AND specific_name = routine_name) FROM information_schema.routines WHERE routine_schema",
    "grantee, table_name, privilege_type FROM information_schema.table_privileges WHERE table_schema",
    "user, routine_name, proc_priv FROM mysql.procs_priv WHERE db",
)


def output(*command):
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, timeout=60).stdout


def verbs_and_flags(program):
    for verb in re.findall(r"(?m)^  (\S.{9}) ", output(program, "--help")):
        for word in re.findall(r"(?m)^  ([a-z-]+)", output(program, *verb.split(), "--help")):
            yield verb.strip(), word


def fields(path, value):
    """Each path in a JSON value, and the types of those that are not null."""
    yield path
    if isinstance(value, dict):
        for key, part in value.items():
            yield from fields(f"{path}.{key}", part)
    elif isinstance(value, list):
        for part in value:
            name = part.get("name", "") if isinstance(part, dict) else ""  # of an option or a member
            yield from fields(f"{path}[{name}]", part)
    elif value is not None:
        yield f"{path}: {type(value).__name__.replace('float', 'int')}"


def outputs(member):
    for verb in JSON_VERBS:
        command = *member.prefix, *member.node.inside(), member.binary, *verb.split()
        yield from fields(verb, json.loads(output(*command, "--json", "--config", member.config)))
    for route in "/status", "/status.json":
        yield from fields(route, json.loads(fetch(member, route).body))
    for route in "/leader", "/follower", "/health", "/redirect", "/":
        yield f"{route}: {status_code(member, route)}"
    for line in fetch(member, "/metrics").body.splitlines():
        if not line.startswith("# HELP"):
            yield line if line.startswith("#") else re.sub(r'="[^"]*"| \S+$', "", line)


def names(group):
    found = {f"{member.name}: {name}" for member in group.members for name in outputs(member)}
    for query in SCHEMA_QUERIES:
        rows = group.members[0].node.causal(f"SELECT {query} = 'galera_lease'")
        assert rows
        found.update(row for row in map(str, rows) if not RETIRED.search(row))
    return found


def start_in_a_hold(leader, follower):
    run_init(leader)
    start_leader(leader)
    start_follower(follower)
    wait_state(leader, "stored")
    run_verb(leader, "hold", "--for", "10m", "--reason", "it fills more fields")
    wait_ready(follower)
    for member in leader, follower:
        wait_for("the dashboard's data", lambda: "it fills more" in fetch(member, "/status.json").body, 20)


def test_verbs_and_flags_stay():
    old = set(verbs_and_flags(released.program()))
    assert {("alarm ack", "--reason"), ("files", "export")} <= old
    assert old - set(verbs_and_flags(BINARY)) == set()


def test_options_fields_metrics_and_views_stay(group):
    leader, follower = add_member(group, 1), add_member(group, 2)
    for member in leader, follower:
        member.options["http_listen"] = f"{member.node.address}:{HTTP_PORT}"
        use_release(member)
    write(leader, "etc/a.cnf", "a=1\n")
    mark_as_seed(leader)
    drop_schema(leader.node)
    start_in_a_hold(leader, follower)
    missing = names(group) & names(group)  # without what showed only for a moment
    assert "m1: run --print-config.options[ttl]" in missing

    for member in follower, leader:
        assert member.terminate() == 0
        use_this_build(member)
    start_in_a_hold(leader, follower)

    def all_seen():
        """Some values come only after a first check or heartbeat."""
        missing.difference_update(names(group))
        print("missing:", sorted(missing))
        return not missing

    wait_for("all names of the release", all_seen, 20)
