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
        { kill "$pid" && kill -CONT "$pid"; } 2> /dev/null || true
    done
    wait
    rm -rf "$work"
}
trap clean_up EXIT

# free_ports COUNT: prints the first of that many consecutive free ports below the ephemeral range and the tests' ports.
free_ports() {
    local first=$((10000 + RANDOM % 5000)) next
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
    local name=$1 file=$example/${config:-$1}.yaml
    shift
    [ ! -f "$work/$name.yaml" ] || file=$work/$name.yaml
    echo "Starting broker $name"
    "$sluicemq" serve --config "$file" --data "$work/$name" --port "${port:-0}" \
        --set http.port=0 "$@" > "$work/$name.log" 2>&1 &
    brokers="$! $brokers"
    until grep -qs '^SluiceMQ ready' "$work/$name.log"; do
        kill -0 $! 2> /dev/null || { cat "$work/$name.log" >&2; exit 1; }
        sleep 0.1
    done
}

# import_config NAME FILE: converts another broker's configuration, with which 'start NAME' then runs.
import_config() {
    step "sluicemq import $2"
    (cd "$example" && "$sluicemq" import "$2" 2>&1 > "$work/$1.yaml")
    cat "$work/$1.yaml"
}

# compile CLIENT: compiles the example's program with the library of that profile in clients/pom.xml.
compile() {
    local maven
    maven=$(command -v mvn || command -v "$example/../../mvnw") ||
        { echo 'This example needs Maven, which downloads its client.' >&2; exit 1; }
    [ ! -x "$example/../../.mvn/find-jdk" ] || JAVA_HOME=$("$example/../../.mvn/find-jdk")
    jdk=${JAVA_HOME:+$JAVA_HOME/bin/}
    command -v "${jdk}javac" > /dev/null || { echo 'This example needs a JDK 17 or newer.' >&2; exit 1; }
    # These options shorten startup, and silence warnings about the native code of Maven and the clients.
    java_options='-XX:TieredStopAtLevel=1 -XX:+IgnoreUnrecognizedVMOptions --enable-native-access=ALL-UNNAMED'
    java_options+=' --sun-misc-unsafe-memory-access=allow'
    echo "Fetching the $1 client with Maven"
    MAVEN_OPTS="${MAVEN_OPTS:-} $java_options -Djansi.noreset=true" "$maven" -q -B -P "$1" \
        -f "$example/../clients/pom.xml" dependency:build-classpath -Dmdep.outputFile="$work/classpath" < /dev/null
    classpath=$work/classes:$(cat "$work/classpath")
    "${jdk}javac" -J-XX:TieredStopAtLevel=1 -proc:none -cp "$classpath" -d "$work/classes" \
        "$example"/*.java "$example/../clients/Example.java"
}

# client CLASS [ARGUMENT...]: runs the compiled program.
client() {
    "${jdk}java" $java_options -Dwork="$work" -Dsluicemq="$sluicemq" -cp "$classpath" "$@"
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
        for log in "$work"/*.log; do
            name=$(basename "$log" .log)
            echo "$name: $(url "$name" http)/#/flow"
        done
        wait
    fi
}
