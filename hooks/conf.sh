# shellcheck shell=sh disable=SC2154
# --- Reading the file $conf. Each shipped hook has these lines, so that it can be copied alone.
# An error in a shell file ends the shell that reads it. A stop must work even then. So main continues
# from the trap. conf_error names the file and the error, or is empty if there is none.
conf_text='' conf_error=''

# Sets conf_text to what $conf holds, without a byte-order mark and line ends of other systems.
load_conf() {
    [ ! -p "$conf" ] || { conf_error="$conf cannot be read: it is a FIFO, not a file" && return 1; }
    conf_text=$(LC_ALL=C sed '/\x00/Q5; 1s/^\xEF\xBB\xBF//; s/\r$//; y/\r/\n/' "$conf" 2>&1)
    case $? in
    0) ;;
    5) conf_error="$conf cannot be read: it is not plain text, but maybe UTF-16: save it as UTF-8" ;;
    *) conf_error="$conf cannot be read: ${conf_text##*: }" ;;
    esac
    [ -z "$conf_error" ]
}

# Reads conf_text into this shell, as "." would.
run_conf() {
    trap 'set_conf_error; main; exit $?' EXIT
    # Wrap it in a function, so that the shell parses all of it first.
    if eval "conf_body() { : ; $conf_text
}"; then conf_body; else set_conf_error; fi
    trap - EXIT
}

# Reproduces the shell's error message in another shell.
set_conf_error() {
    trap - EXIT
    conf_error=$(printf '%s\n' "$conf_text" | sh -u 2>&1 >/dev/null | tail -n 1)
    conf_error=${conf_error#sh: }
    conf_error=${conf_error#line } # bash says "line 1", dash "1"
    conf_error=${conf_error:+line }${conf_error:-it ends the shell that reads it}
    conf_error="$conf cannot be understood: $conf_error"
}

# Ends the hook if a line matches $1. $2 says what is wrong with it.
refuse_line() {
    [ -n "$conf_text" ] || return 0
    line=$(printf '%s\n' "$conf_text" | LC_ALL=C sed -nE "/$1/ { =; q }")
    [ -z "$line" ] || die "$conf: line $line: $2"
}

# For check-config: ends the hook if the file is wrong, or if the shell misreads a setting in $1, as A|B.
check_conf() {
    setting="^(\s|\xC2\xA0)*(export\s+)?($1)"
    refuse_line "$setting=\"?(\xE2\x80[\x98-\x9E]|\xC2[\xAB\xBB]|[\x84\x91-\x94])" \
        'the value has the quotes of a word processor: write "..."'
    refuse_line "$setting\b[^#]*(\xC2\xA0|\xE2\x80[\x80-\x8B\xAF])|^[^#]*\xC2\xA0\s*($1)=" \
        'it has a no-break or invisible space: type the line again'
    [ -z "$conf_error" ] || die "$conf_error"
    refuse_line "$setting\s+=" 'it sets nothing: remove the blanks around the "="'
}
# ---
