# shellcheck shell=bash
# Counts results. Each suite's program prints "ok NAME", "FAIL NAME" or "not run: NAME: REASON" for its tests,
# and ends with "N passed, N failed".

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

skip() { # NAME REASON
    not_run+=("$1: $2")
    echo "not run: $1: $2"
}

# Runs a suite's program, and adds its results to ours.
collect() { # COMMAND…
    local output last ok bad
    output=$(mktemp)
    "$@" | tee "$output"
    last=$(tail -n 1 "$output")
    read -r ok _ bad _ <<<"$last"
    case $ok:$bad in
    *[!0-9:]* | :* | *:) ok=0 bad=1 ;; # it did not reach its end
    esac
    passed=$((passed + ok))
    failed=$((failed + bad))
    [ "$bad" -eq 0 ] || mapfile -t -O ${#failures[@]} failures < <(
        sed -En 's/^(FAIL|PROBLEM) //p' "$output" | sort -u | grep . || echo "$*: $last"
    )
    mapfile -t -O ${#not_run[@]} not_run < <(sed -n 's/^not run: //p' "$output" | sort -u)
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
    echo "$passed passed, $failed failed"
    [ "$failed" -eq 0 ]
}

# Repeats what went wrong, for the end of a long run.
print_problems() {
    [ ${#failures[@]} -eq 0 ] || printf 'FAIL %s\n' "${failures[@]}"
    [ ${#not_run[@]} -eq 0 ] || printf 'not run: %s\n' "${not_run[@]}"
}
