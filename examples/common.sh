# Shared by the examples: starts brokers on free loopback ports in a temporary directory, and cleans up on exit.

set -euo pipefail

case ${1:-} in
    '') stay=true ;;
    --exit) stay=false ;;
    *) echo "Usage: $0 [--exit]    --exit stops the brokers after the demonstration" >&2; exit 2 ;;
esac

example=$(cd "$(dirname "$0")" && pwd)
sluicemq=$example/../../bin/sluicemq
work=$(mktemp -d)
brokers=
export SLUICEMQ_USER=guest SLUICEMQ_PASSWORD=guest SLUICEMQ_VHOST=/

clean_up() {
    for pid in $brokers; do
        kill "$pid" 2> /dev/null || true
    done
    wait
    rm -rf "$work"
}
trap clean_up EXIT

# free_ports COUNT: prints the first of that many consecutive free ports below the ephemeral range.
free_ports() {
    local first=$((20000 + RANDOM % 10000)) next
    for ((next = first; next < first + $1; next++)); do
        if (: < "/dev/tcp/127.0.0.1/$next") 2> /dev/null; then
            first=$((next + 1))
        fi
    done
    echo "$first"
}

# start NAME [OPTION...]: starts the broker of NAME.yaml, or of $config.yaml if set, on $port if set, and waits until
# it is ready.
start() {
    local name=$1
    shift
    echo "Starting broker $name"
    "$sluicemq" serve --config "$example/${config:-$name}.yaml" --data "$work/$name" --port "${port:-0}" \
        --set http.port=0 "$@" > "$work/$name.log" 2>&1 &
    brokers="$! $brokers"
    until grep -qs '^SluiceMQ ready' "$work/$name.log"; do
        kill -0 $! 2> /dev/null || { cat "$work/$name.log" >&2; exit 1; }
        sleep 0.1
    done
}

# url NAME SCHEME: prints a broker's amqp or http URL.
url() {
    grep '^SluiceMQ ready' "$work/$1.log" | grep -o "$2://[0-9.:]*"
}

# on NAME COMMAND...: shows a command and runs it against a broker.
on() {
    local name=$1
    shift
    echo "$name\$ sluicemq $*" >&2
    "$sluicemq" "$@" --url "$(url "$name" http)"
}

step() {
    printf '\n== %s\n' "$*"
}

count() {
    echo "Received $(grep -c .) messages."
}

finish() {
    if $stay; then
        step "Flow maps (user guest, password guest). Press Ctrl-C to stop the brokers."
        echo "a: $(url a http)/#/flow"
        echo "b: $(url b http)/#/flow"
        wait
    fi
}
