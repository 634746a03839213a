#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The leat tool against a fake node: what goes in comes out, exit codes as leat(1) says.
set -u
leat=$1
fake=$2
dir=$(mktemp -d)
failures=0

coproc node { exec "$fake"; }
node_pid=$!
read -r -t 10 LEAT_SOCKET <&"${node[0]}" || exit 1
export LEAT_SOCKET

cleanup() {
    exec {node[1]}>&-
    wait "$node_pid" 2>/dev/null || failures=$((failures + 1))
    rm -rf "$dir"
}

order() {
    local echoed
    echo "$1" >&"${node[1]}"
    read -r -t 10 echoed <&"${node[0]}"
}

# expect NAME CODE COMMAND...: stdout in $dir/out, stderr in $dir/err
expect() {
    local name=$1 code=$2 got
    shift 2
    timeout 20 "$@" >"$dir/out" 2>"$dir/err"
    got=$?
    if [ "$got" -ne "$code" ]; then
        echo "FAILED: $name: exit $got, expected $code: $(cat "$dir/err")"
        failures=$((failures + 1))
    fi
}

one_line() {
    if [ "$(wc -l <"$dir/err")" -ne 1 ]; then
        echo "FAILED: $1: not one line: $(cat "$dir/err")"
        failures=$((failures + 1))
    fi
}

same() {
    if ! cmp -s "$2" "$3"; then
        echo "FAILED: $1: $2 and $3 differ"
        failures=$((failures + 1))
    fi
}

contains() {
    if ! grep -q -- "$2" "$3"; then
        echo "FAILED: $1: no '$2' in: $(head -c 300 "$3")"
        failures=$((failures + 1))
    fi
}

# failure NAME CODE ERROR COMMAND...: with --json one object on stdout says what the line on stderr says
failure() {
    local name="$1, as json" code=$2 error=$3 text
    shift 3
    expect "$name" "$code" "$@" --json
    one_line "$name"
    text=$(sed 's/^leat: //' "$dir/err")
    if [ "$(wc -l <"$dir/out")" -ne 1 ] || ! grep -qF "\"error\":\"$error\",\"text\":\"$text\"" "$dir/out"; then
        echo "FAILED: $name: no $error, $text in: $(head -c 300 "$dir/out")"
        failures=$((failures + 1))
    fi
}

# Lines: an empty one, one without an end.
printf 'one\n\nthree\xff\nlast' >"$dir/lines"
expect "append lines" 0 "$leat" append "$dir/lines"
contains "final line" 'appended 4 records .* offsets 0 to 3' "$dir/err"
expect "tail" 0 "$leat" tail --from start
same "tail gives what was appended" "$dir/lines" "$dir/out"
expect "tail json" 0 "$leat" tail --json
contains "json" '"offset":0,"position":[0-9]*,"time_ns":[0-9]*,"data":"one\\n"}' "$dir/out"
contains "not text" '"data_base64":"dGhyZWX/Cg=="' "$dir/out"
expect "tail lines" 0 "$leat" tail --lines
{ cat "$dir/lines"; echo; } >"$dir/expected"
same "a newline where there is none" "$dir/expected" "$dir/out"
expect "count" 0 "$leat" tail --from 1 --count 2
printf '\nthree\xff\n' >"$dir/expected"
same "two of the middle" "$dir/expected" "$dir/out"

# Length-prefixed there and back; a zero length is legal.
printf '\x03\0\0\0abc\0\0\0\0\x01\0\0\0z' >"$dir/prefixed"
expect "append prefixed" 0 "$leat" append --length-prefix "$dir/prefixed"
expect "tail prefixed" 0 "$leat" tail --from 4 --length-prefix
same "prefixed" "$dir/prefixed" "$dir/out"
head -c 5 "$dir/prefixed" >"$dir/cut"
expect "cut off" 1 "$leat" append --length-prefix "$dir/cut"
contains "cut off" 'ends inside record 0' "$dir/err"
head -c 2 "$dir/prefixed" >"$dir/cut"
expect "cut off in a length" 1 "$leat" append --length-prefix "$dir/cut"
contains "cut off in a length" 'ends inside the length of record 0' "$dir/err"

# Raw, from stdin, over the segments' boundaries.
python3 -c 'import random, sys; sys.stdout.buffer.write(random.Random(1).randbytes(3000000))' >"$dir/random"
expect "append raw" 0 sh -c "\"$leat\" append --raw --size 10000 --quiet <\"$dir/random\""
expect "tail raw" 0 "$leat" tail --from 7
same "raw" "$dir/random" "$dir/out"
expect "empty input" 0 "$leat" append /dev/null
contains "empty input" 'appended 0 records' "$dir/err"
expect "a closed pipe" 0 bash -c "\"$leat\" tail | head -c 1 >/dev/null; exit \${PIPESTATUS[0]}"

# Refused, unknown, unreachable, wrong.
expect "too big" 1 "$leat" append --raw --size 70000 "$dir/random"
contains "too big" 'larger than the log' "$dir/err"
one_line "too big"
mkfifo "$dir/feed"
for form in --lines --length-prefix '--lines --batch 2'; do # nobody waits for the end of an endless record
    exec 8<>"$dir/feed"
    { printf '\x01\0\0\0\n\0\0\0\x08'; head -c 70000 /dev/zero; } >"$dir/feed" &
    feeder=$!
    # shellcheck disable=SC2086
    expect "endless, $form" 1 "$leat" append $form "$dir/feed"
    contains "endless, $form" 'record 1 of the input: .*larger than the log.* [12] certainly not' "$dir/err"
    one_line "endless, $form"
    wait "$feeder"
    exec 8>&-
done
expect "a directory" 1 "$leat" append "$dir"
contains "a directory" 'Is a directory; 0 appended' "$dir/err"
one_line "a directory"
expect "a read that fails" 1 "$leat" append --json --raw --size 4096 /proc/self/mem
contains "a read that fails" 'Input/output error; 0 appended' "$dir/err"
contains "a read that fails" '"error":"LEAT_EIO"' "$dir/out"
expect "a long batch" 1 sh -c "seq 3000 | \"$leat\" append --batch"
contains "a long batch" 'record 1024 of the input: a batch holds at most 1024 records: use --batch N' "$dir/err"
expect "a large batch" 1 sh -c "head -c 70000 /dev/zero | \"$leat\" append --raw --size 10000 --batch 9"
contains "a large batch" 'record 6 of the input: with it the batch is larger than the log' "$dir/err"
expect "level" 1 "$leat" append --ack replicated "$dir/lines"
expect "no log" 1 "$leat" append --log 7 "$dir/lines"
expect "no log" 1 "$leat" tail --log 7
order hold
expect "unknown" 4 "$leat" append --timeout 0.05 "$dir/lines"
contains "unknown" 'unknown' "$dir/err"
one_line "unknown"
order "go on"

# A fence is an append: where it may have come about, that is said.
for error in -5 -8 -9 -15 -28; do # no leader, no session, no room for one, a broken protocol, a full disk
    order "lose $error"
    expect "fence, $error" 4 "$leat" fence default 3
    one_line "fence, $error"
done
order "lose -14"
failure "another user's" 1 LEAT_EPERM "$leat" fence default 3
contains "another user's" "the log belongs to another user: only its owner" "$dir/err"
order "go on"

# Recorded, but where is not known (leaders changed): what is said of offsets is true.
order "hide 2"
expect "first hidden" 0 "$leat" append --log other --in-flight 1 "$dir/lines"
contains "first hidden" 'appended 4 records .*/s, offsets up to 3$' "$dir/err"
order "hide 2"
expect "first hidden" 0 "$leat" append --log other --json "$dir/lines"
contains "first hidden" '^{"appended":4,"last_offset":3,"seconds"' "$dir/out"
order "hide 4"
expect "all hidden" 0 "$leat" append --log other "$dir/lines"
contains "all hidden" 'appended 4 records in .*/s$' "$dir/err"
order "go on"

# What was acknowledged and is lost with the memory of a majority is not called appended.
order forget
printf '1\n2\n3\n4\n5\n' >"$dir/five"
expect "lost" 4 "$leat" append --log other --ack replicated --json "$dir/five"
contains "lost" '"appended":1,.*"unknown":1,"lost":3,"lost_from":1,"error":"LEAT_ESESSION"' "$dir/out"
contains "lost" '1 appended, .* 3 acknowledged and lost, from record 1 of the input on' "$dir/err"
one_line "lost"
printf '1\n\n2\n2\n\n3\n\n4\n4\n\n5\n' >"$dir/five"
expect "lost batches" 4 "$leat" append --log other --ack replicated --batch --quiet "$dir/five"
contains "lost batches" '1 appended, .* 5 acknowledged and lost, from record 1 of' "$dir/err"
order "go on"
expect "unreachable" 3 "$leat" status --socket "$dir/nowhere"
expect "unreachable" 3 "$leat" append --socket "$dir/nowhere" "$dir/lines"
failure "unreachable" 3 LEAT_ENONODE "$leat" tail --socket "$dir/nowhere"
contains "unreachable" "tail: no node answers at $dir/nowhere: start leatd" "$dir/err"
long=$dir/$(printf 'x%.0s' {1..108})
for command in 'status' 'tail' 'append' 'transfer 1' 'log ls'; do
    # shellcheck disable=SC2086
    expect "$command, a long path" 2 "$leat" $command --socket "$long"
    contains "$command, a long path" 'path has .* at most 107' "$dir/err"
    one_line "$command, a long path"
done
expect "no command" 2 "$leat"
contains "no command" 'see leat --help' "$dir/err"
one_line "no command"
for command in status 'status --json' 'status --watch' counters tail 'tail --follow --json' 'log ls' \
    'log create fresh' 'log configure 1 --retention-age 0' 'log trim 1 --position 0' 'log rm 2 --yes' 'tail-position 1' \
    'fence other 1' 'transfer 1' 'amnesia accept 1' 'damage accept 1' 'append --json /dev/null' --help \
    --version; do # a full disk is told, and a stdout that is none
    for to in '/dev/full' '&-'; do
        expect "$command >$to" 1 bash -c "\"$leat\" $command >$to"
        contains "$command >$to" 'leat: stdout: ' "$dir/err"
        one_line "$command >$to"
    done
done
expect "nothing for a closed stdout" 0 bash -c "\"$leat\" append --quiet /dev/null >&-"
expect "a closed stdin" 1 bash -c "\"$leat\" append <&-"
contains "a closed stdin" 'stdin: .*; 0 appended' "$dir/err"
expect "status, a closed pipe" 0 bash -c "\"$leat\" status | true; exit \${PIPESTATUS[0]}"
expect "wrong command" 2 "$leat" sing
failure "wrong command" 2 LEAT_EINVAL "$leat" sing
failure "wrong option" 2 LEAT_EINVAL "$leat" log ls --sing
for command in 'log create x' 'log ls' 'log info 1' 'log configure 1 --retention-age 0' 'log trim 1 --position 0' \
    'log rm 1 --yes' status 'status --watch' 'session ls' counters 'transfer 1' 'amnesia accept 1' 'damage accept 1'; do
    # shellcheck disable=SC2086
    failure "$command, unreachable" 3 LEAT_ENONODE "$leat" $command --socket "$dir/nowhere"
done
failure "format" 2 LEAT_ECONFIG "$leat" format --config "$dir/lines"
failure "inspect" 1 LEAT_EUNFORMATTED "$leat" inspect "$dir"
failure "verify" 1 LEAT_EUNFORMATTED "$leat" verify "$dir"
failure "one directory twice" 2 LEAT_EINVAL "$leat" verify --digest "$dir" "$dir/."
failure "no such name" 1 LEAT_ENOLOG "$leat" tail --log orders
failure "no such log" 1 LEAT_ENOLOG "$leat" tail --log 7
contains "no such log" '"log":7}' "$dir/out"
failure "an append" 1 LEAT_ETOOBIG "$leat" append --raw --size 70000 "$dir/random"
contains "an append" '^{"appended":0,.*"log":1}' "$dir/out"
for command in append tail tail-position fence status 'session ls' counters transfer amnesia trim format \
    'log create' 'log ls' 'log info' 'log configure' 'log trim' 'log rm' inspect verify health 'log move' \
    'node ls' 'node add' 'node replace' 'node remove' 'node cancel' 'node wait' 'node drain' 'node upgrade' \
    'node prefer' \
    'topic create' 'topic ls' 'topic info' 'topic configure' 'topic allow' 'topic rm' 'consumer ls' 'consumer rm' txn 'txn ls'; do
    # shellcheck disable=SC2086 # a command is one word or two
    expect "$command --help" 0 "$leat" $command --help
    contains "$command --help" 'example' "$dir/out"
    contains "$command --help" '--json' "$dir/out"
    # shellcheck disable=SC2086
    expect "$command, wrong option" 2 "$leat" $command --sing
    contains "$command, wrong option" "--sing is not an option.* see leat .* --help" "$dir/err"
    [ "$(wc -l <"$dir/err")" -eq 1 ] || { echo "FAILED: $command: not one line"; failures=$((failures + 1)); }
done
expect "log --help" 0 "$leat" log --help
contains "log --help" '^  log rm  *delete a log' "$dir/out"
[ "$(grep -c '^  ' "$dir/out")" -eq 9 ] || { echo "FAILED: log --help"; failures=$((failures + 1)); }
expect "session --help" 0 "$leat" session -h
contains "session --help" '^  session ls  ' "$dir/out"
expect "help log rm" 0 "$leat" help log rm
contains "help log rm" '^usage: leat log rm LOG' "$dir/out"
expect "help log" 0 "$leat" help log
contains "help log" '^  log rm  *delete a log' "$dir/out"
for before in "--socket $LEAT_SOCKET" "--json --socket=$LEAT_SOCKET"; do
    # shellcheck disable=SC2086
    expect "$before before a command" 0 env LEAT_SOCKET=/nowhere "$leat" $before log ls --names
    # shellcheck disable=SC2086
    expect "$before before half a command" 2 "$leat" $before log
    contains "$before before half a command" 'log: a command is missing' "$dir/err"
done
expect "log sing" 2 "$leat" log sing
expect "log" 2 "$leat" log
contains "log" 'see leat log --help' "$dir/err"
expect "tail, wrong value" 2 "$leat" tail --from soon
for day in 2026-02-30 2026-02-29T10:00:00Z 2026-04-31T23:59 2026-13-01 2026-01-00; do
    expect "no day, $day" 2 "$leat" tail --from "time:$day"
done
for day in 2028-02-29 2016-12-31T23:59:60Z '2026-04-30 12:00+02:00'; do
    expect "a day, $day" 0 "$leat" tail --from "time:$day" --count 0
done
expect "format, no file" 2 "$leat" format
expect "format, bad file" 2 "$leat" format --config "$dir/lines"
expect "trim, no position" 2 "$leat" trim 1
expect "trim, two ways" 2 "$leat" trim 1 --position 0 --keep-bytes 1MiB
expect "option of another command" 2 "$leat" trim 1 --position 0 --follow
for value in '--segment 3' '--segment -1MiB' '--segment 1XB' '--retention-age 5' '--retention-age forever'; do
    # shellcheck disable=SC2086
    expect "log create $value" 2 "$leat" log create x --yes $value
done
expect "a size" 2 "$leat" log create x --segment 1XB
contains "a size" "--segment: '1XB' is not a size like" "$dir/err"
expect "fence 0" 2 "$leat" fence 1 0
expect "batch 0" 2 "$leat" append --batch 0
expect "batch too large" 2 "$leat" append --batch=1025
expect "batch of pieces" 2 "$leat" append --raw --batch

# Logs, by name and number.
expect "log ls" 0 "$leat" log ls
contains "log ls" '^    2  other .*8MiB 10min  *-$' "$dir/out"
expect "log ls --names" 0 "$leat" log ls --names
printf 'leat\ndefault\nother\n' >"$dir/expected"
same "names" "$dir/expected" "$dir/out"
expect "log ls --json" 0 "$leat" log ls --json
contains "log ls --json" '"log":1,"name":"default","segment":1048576,' "$dir/out"
expect "by name" 0 "$leat" append --log default --quiet /dev/null
expect "no such name" 1 "$leat" append --log orders --quiet "$dir/lines"
contains "no such name" "no log is named 'orders'" "$dir/err"
expect "rm without yes" 2 "$leat" log rm other
contains "rm without yes" "--yes confirms" "$dir/err"
expect "rm" 0 "$leat" log rm other --yes
expect "configure nothing" 2 "$leat" log configure other
expect "configure" 0 "$leat" log configure --log other --retention-bytes 1GiB
expect "create" 0 "$leat" log create fresh --segment 1MiB --timeout 1
expect "tail-position" 0 "$leat" tail-position default --json
contains "tail-position" '^{"log":1,"position":[0-9]*,"next_offset":[0-9]*}$' "$dir/out"

expect "status json" 0 "$leat" status --json
contains "status json" '^{"node":1,"control":{' "$dir/out"
expect "status" 0 "$leat" status
contains "status" '^node 1  ' "$dir/out"
expect "counters" 0 "$leat" counters --all
contains "counters" '^control.refused_user 0$' "$dir/out"
expect "counters" 0 "$leat" counters
expect "counters as json" 0 "$leat" counters --json
contains "counters as json" '"control.attached":0\|"control.accepted":[1-9]' "$dir/out"
expect "transfer as json" 0 "$leat" transfer default --to 2 --json
contains "transfer as json" '{"done":true,"text":"kind [0-9]* log 1 node 2' "$dir/out"
expect "transfer" 0 "$leat" transfer 1 --to 2
contains "transfer" 'kind [0-9]* log 1 node 2' "$dir/out"
expect "amnesia" 0 "$leat" amnesia accept 1
expect "trim" 0 "$leat" trim 1 --position 1048576
contains "trim" 'position 1048576' "$dir/out"

# Follow, and SIGINT's clean end.
"$leat" tail --from end --follow >"$dir/followed" 2>/dev/null &
tail_pid=$!
for _ in $(seq 100); do # nothing says when it has looked where the end is: what comes later it shows
    printf 'live\n' | "$leat" append --quiet
    [ -s "$dir/followed" ] && break
    sleep 0.05
done
contains "follow" '^live$' "$dir/followed"
kill -INT "$tail_pid"
wait "$tail_pid"
code=$?
[ "$code" -eq 0 ] || { echo "FAILED: SIGINT: exit $code"; failures=$((failures + 1)); }

cleanup
[ "$failures" -eq 0 ]
