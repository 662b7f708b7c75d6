#!/bin/sh
# Wraps systemctl, to kill "galera-lease enable" and "disable" between their steps. /run/kill-at has two
# words: the number of the call, counted from now, and "before" or "after".
case $(tr '\0' ' ' <"/proc/$PPID/cmdline") in
"galera-lease enable "* | "galera-lease disable "*) ;;
*) exec /usr/bin/systemctl "$@" ;;
esac
read -r left when 2>/dev/null </run/kill-at || exec /usr/bin/systemctl "$@"
echo "$((left - 1)) $when" >/run/kill-at
[ "$left $when" != "1 before" ] || exec kill -KILL "$PPID"
/usr/bin/systemctl "$@"
status=$?
[ "$left $when" != "1 after" ] || kill -KILL "$PPID"
exit $status
