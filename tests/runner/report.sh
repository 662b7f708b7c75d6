# shellcheck shell=bash
# Counts results. Each suite's program prints "ok NAME", "FAIL NAME" or "not run: NAME: REASON" for its tests,
# and ends with "N passed, N failed". If something was not run, that line goes on with ", N skipped".

CANNOT_RUN=77 # the exit status of a probe that has found what this machine lacks

passed=0
failed=0
failures=()
not_run=() # what this machine cannot do: neither passed nor failed

result() { # NAME STATUS
    if [ "$2" -eq 0 ]; then
        passed=$((passed + 1))
        echo "ok   $1"
    else
        failed=$((failed + 1))
        failures+=("$1")
        echo "FAIL $1"
    fi
    return "$2"
}

# Can this machine run NAME? If not, PROBE prints the reason, and exits with CANNOT_RUN. Any other error is a
# fault of the harness.
can_run() { # NAME PROBE…
    local reason status
    reason=$("${@:2}" 2>&1)
    status=$?
    if [ $status -eq $CANNOT_RUN ]; then
        not_run+=("$1: $reason")
        echo "not run: $1: $reason"
    elif [ $status -ne 0 ]; then
        echo "$reason"
        result "$1: $2 exits with $status" 1
    fi
    return $status
}

can_boot_fleet() { # NAME
    can_run "$1" tests/runner/debian check "${GALERA_LEASE_FLEET_RELEASE:-bookworm}" &&
        can_run "$1" tests/fleet/check-boot "$GALERA_LEASE_FLEET_BASE"
}

# What COMMAND cannot run has failed.
must_run() { # COMMAND…
    local before=${#not_run[@]} what
    "$@"
    for what in "${not_run[@]:before}"; do
        result "not run: $what" 1
    done
    not_run=("${not_run[@]:0:before}")
}

# Runs a suite's program, and adds its results to ours.
collect() { # COMMAND…
    local output status last before=${#not_run[@]} ok=0 bad=0
    output=$(mktemp)
    "$@" | tee "$output"
    status=${PIPESTATUS[0]} last=$(tail -n 1 "$output")
    mapfile -t -O "$before" not_run < <(sed -n 's/^not run: //p' "$output" | sort -u)
    if [[ $last =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed ]]; then
        ok=${BASH_REMATCH[1]} bad=${BASH_REMATCH[2]}
    else
        bad=1 # it did not reach its end
    fi
    passed=$((passed + ok))
    failed=$((failed + bad))
    if [ "$bad" -ne 0 ]; then
        mapfile -t -O ${#failures[@]} failures < <(
            sed -En 's/^(FAIL|PROBLEM) //p' "$output" | sort -u | grep . || echo "$*: $last"
        )
    elif [ "$status" -ne 0 ]; then
        result "$*: exit status $status" 1
    elif [ "$ok" -eq 0 ] && [ ${#not_run[@]} -eq "$before" ]; then
        result "$*: it ran no test" 1
    fi
    rm -f "$output"
}

# Runs COMMAND NAME for each NAME on standard input, one for each core. Prints their output in order.
in_parallel() { # LABEL COMMAND…
    local label=$1 names name logs
    shift
    mapfile -t names
    [ ${#names[@]} -gt 0 ] || { result "$label: there is something to run" 1; return; }
    logs=$(mktemp -d)
    for name in "${names[@]}"; do
        [ "$(jobs -rp | wc -l)" -lt "$(nproc)" ] || wait -n
        { "$@" "$name" >"$logs/$name" 2>&1 </dev/null; echo $? >"$logs/$name.status"; } &
    done
    wait
    for name in "${names[@]}"; do
        cat "$logs/$name"
        result "$label $name" "$(cat "$logs/$name.status" || echo 1)"
    done
    rm -rf "$logs"
}

print_total() {
    echo "$passed passed, $failed failed${not_run[0]+, ${#not_run[@]} skipped}"
    [ "$failed" -eq 0 ]
}

# Repeats what went wrong, for the end of a long run.
print_problems() {
    [ ${#failures[@]} -eq 0 ] || printf 'FAIL %s\n' "${failures[@]}"
    [ ${#not_run[@]} -eq 0 ] || printf 'not run: %s\n' "${not_run[@]}"
}
