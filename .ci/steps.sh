# shellcheck shell=bash
# What .ci/run and .ci/full share: installing packages, and running steps with their times.

# With CI set, a test that lacks something (root, a device, a tool) fails instead of skipping.
export CI=true

# Building takes longer than testing, because Go compiles the generic code of fsm/value and go-redis again in each package
# that can reach it.
flags=(
	-vet=off  # .ci/lint runs go vet
	-trimpath # all checkouts share the build cache, also with the builds of a release
	-gcflags=github.com/trivetdb/trivet/...=-dwarf=false
	"'-toolexec=\"$PWD/.ci/toolexec\"'"
)
export GOFLAGS="${GOFLAGS:-$(go env GOFLAGS)} ${flags[*]}" CGO_ENABLED=0

# need installs Debian packages, unless a command shows that they are there.
need() { # COMMAND PACKAGE...
	if bash -c "$1" >/dev/null 2>&1; then return; fi
	shift
	# A package may start a server of its own; the tests start theirs. The lock is for steps
	# that run at the same time.
	flock /var/lib/apt apt-get update -q
	RUNLEVEL=1 DEBIAN_FRONTEND=noninteractive flock /var/lib/apt apt-get install -y -q "$@"
}

# need_redis installs Debian's Redis, for tests and benchmarks that work with any version.
need_redis() { need 'command -v redis-server && command -v redis-cli' redis-server redis-tools; }
need_ext4() { need 'command -v mkfs.ext4' e2fsprogs; }

# need_conda installs a package from conda-forge in a directory, unless its binary is there.
need_conda() { # DIRECTORY BINARY PACKAGE VARIABLE-TO-SET-INSTEAD
	[ ! -x "$1/bin/$2" ] || return 0
	local conda
	conda=$(command -v micromamba || command -v conda) || {
		echo "set $4, or install micromamba" >&2
		return 1
	}
	"$conda" create -y -q -p "$1" --override-channels -c conda-forge "$3"
}

# need_language puts a package from conda-forge first in PATH, unless a command shows that PATH has
# that version or a later one. Debian's are too old.
need_language() { # COMMAND BINARY PACKAGE
	if bash -c "$1" >/dev/null 2>&1; then return; fi
	local dir=${XDG_CACHE_HOME:-$HOME/.cache}/trivet-${3/=/-}
	mkdir -p "${dir%/*}"
	# The lock is for steps that run at the same time.
	{ flock 9 && need_conda "$dir" "$2" "$3" "PATH to include $3"; } 9>"$dir.lock" || return
	export PATH=$dir/bin:$PATH
}

need_python() {
	local version
	version=$(<.python-version)
	need_language "python3 -c 'import ensurepip, sys; sys.exit(sys.version_info < (${version/./, }))'" python3 "python=$version"
}

need_node() { need_language 'command -v npm && node -e "process.exit(+(parseInt(process.versions.node) < 26))"' node nodejs=26; }

# need_java is for Java and Maven. conda-forge lacks Maven 3.10, so its older Maven fetches that.
need_java() {
	local version=3.10.3 cache=${XDG_CACHE_HOME:-$HOME/.cache}
	need_language 'javac --release 25 --version' javac openjdk=25
	unset JAVA_HOME # Maven would prefer it to the Java in PATH
	if mvn --version 2>/dev/null | grep -E 'Apache Maven (3\.[1-9][0-9]|[4-9])\.' >/dev/null; then return; fi
	if [ ! -x "$cache/trivet-maven/apache-maven-$version/bin/mvn" ]; then
		need_language 'command -v mvn' mvn maven=3
		mvn -q -B org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy \
			-Dartifact="org.apache.maven:apache-maven:$version:tar.gz:bin" -DoutputDirectory="$cache/trivet-maven"
		tar -C "$cache/trivet-maven" -xf "$cache/trivet-maven/apache-maven-$version-bin.tar.gz"
	fi
	export PATH=$cache/trivet-maven/apache-maven-$version/bin:$PATH
}

# need_reference sets REDIS_SERVER to the Redis that trivet is compared with, unless it is set.
# The tests check its version (test/reference).
need_reference() {
	[ -z "${REDIS_SERVER:-}" ] || return 0
	local redis=${XDG_CACHE_HOME:-$HOME/.cache}/trivet-redis-8.8
	need_conda "$redis" redis-server redis-server=8.8 'REDIS_SERVER to the path of Redis 8.8'
	export REDIS_SERVER=$redis/bin/redis-server
}

# need_valkey sets VALKEY_SERVER to the Valkey whose rules about databases trivet is compared with, unless it is set.
need_valkey() {
	[ -z "${VALKEY_SERVER:-}" ] || return 0
	local valkey=${XDG_CACHE_HOME:-$HOME/.cache}/trivet-valkey-9.1
	need_conda "$valkey" valkey-server valkey-server=9.1 'VALKEY_SERVER to the path of Valkey 9.1'
	export VALKEY_SERVER=$valkey/bin/valkey-server
}

# The released versions are built from the history, which a shallow clone lacks.
need_history() { [ "$(git rev-parse --is-shallow-repository)" = false ] || git fetch --unshallow --tags; }

# gotest is go test without its cache, which cannot see the programs that a suite runs. It fails
# if no test runs. Unless packages are chosen with /..., it also fails if a pattern selects no test of one of them.
gotest() {
	[[ " $* " != *' -race '* ]] || local -x CGO_ENABLED=1 GORACE="suppressions='$PWD/.ci/known-races.txt' ${GORACE:-}"
	go test -count=1 -timeout 60m "$@" | {
		local line ran=0 idle=0
		while IFS= read -r line; do
			printf '%s\n' "$line"
			case $line in
			*'[no tests to run]') [[ "$* " == *'/... '* ]] || idle=1 ;;
			'ok  '* | FAIL*) ran=1 ;;
			esac
		done
		[ "$ran$idle" = 10 ] || { echo "no test is selected in a package of: go test $*" >&2 && false; }
	}
}

# find_tests prints the package and the name of each test or fuzz target that a pattern matches.
find_tests() { # PATTERN
	git grep --untracked -E "^func ($1)\(\w+ \*testing\.[TF]\)" -- '*_test.go' | sed -E 's|^(.*)/[^/]*_test\.go:func (\w+).*|./\1 \2|'
}

# package_of prints the package of a test, for a step that passes it flags which other packages lack.
package_of() { find_tests "$1" | cut -d ' ' -f 1; }

# commit_seed differs from one commit to the next, and is the same when a run is repeated.
commit_seed() { echo $((16#$(git rev-parse HEAD | cut -c 1-8))); }

# libraries runs queue libraries briefly, and kills the leader once under each.
libraries() { # NAMES WAY
	gotest -v -tags libraries ./test/libraries -run "TestLibraries/^($1)\$/^$2\$" -args -jobs 200 -kills 1
}

minutes() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }

row() { printf '%-16s %6s  %s\n' "$1" "$(minutes "$2")" "$3"; } # NAME SECONDS RESULT

# tested_commit prints the commit that a step's record belongs to. A script may replace it.
tested_commit() { git rev-parse HEAD; }

# record_of prints the file that has a step's row once it has passed on this commit, or nothing if files have changed.
record_of() { # NAME
	[ -n "$(git status --porcelain 2>&1)" ] || echo "$(git rev-parse --git-common-dir)/ci/$(tested_commit)/${0##*/}-$1"
}

# run_step calls the function step_NAME, and leaves its row of the table in $results.
run_step() { # NAME
	local began=$SECONDS status result=ok record
	record=$(record_of "$1")
	rm -f "$record"
	printf '\n=== %s %s\n' "$(minutes "$SECONDS")" "$1"
	# Behind || or if, bash would ignore the failures within the step.
	set +e
	(set -e; "step_$1") > >(tee "$results/$1.log") 2>&1
	status=$?
	set -e
	if [ "$status" != 0 ]; then
		result=FAILED
		# A dump of goroutines would push the cause out of sight.
		grep -m 3 -A 4 -E '^ *--- FAIL|^(panic|fatal error):|DATA RACE' "$results/$1.log" | cut -c 1-200 >>"$results/causes" || true
	fi
	row "$1" $((SECONDS - began)) "$result" >>"$results/table"
	if [ "$status" = 0 ] && [ -n "$record" ] && [ "$record" = "$(record_of "$1")" ]; then
		{ mkdir -p "${record%/*}" && row "$1" $((SECONDS - began)) "ok on $(tested_commit | cut -c 1-8) at $(date -u +%FT%RZ)" >"$record"; } ||
			echo "cannot record that $1 has passed" >&2
	fi
}

# run_steps runs the steps in the array steps, or those that the arguments choose. A step that
# is in the array background too runs beside those after it, at the lowest priority. All run
# even after a failure, so that one run shows all that is wrong. It ends with a table of times.
run_steps() { # [--list | [--resume] [--skip] NAME...]
	local chosen=run others=omit resume=false name what pid pids=()
	if [ "${1:-}" = --resume ]; then resume=true && shift; fi
	case ${1:---all} in
	--list) printf '%s\n' "${steps[@]:?}" && return ;;
	--skip) chosen=skip others=run && shift ;;
	--all) others=run && set -- ;;
	esac
	for name; do
		if [[ " ${steps[*]} " != *" $name "* ]]; then
			echo "there is no step '$name'; there are: ${steps[*]}" >&2
			return 2
		fi
	done
	results=$(mktemp -d)
	trap 'jobs -p | xargs -r kill; rm -r "$results"' EXIT
	touch "$results"/{background,causes}
	for name in "${steps[@]}"; do
		if [[ " $* " == *" $name "* ]]; then what=$chosen; else what=$others; fi
		if [ "$what" = skip ]; then
			row "$name" 0 SKIPPED >>"$results/table"
		elif [ "$what" = run ] && $resume && [ -f "$(record_of "$name")" ]; then
			cat "$(record_of "$name")" >>"$results/table"
		elif [ "$what" = run ] && [[ " ${background[*]:-} " == *" $name "* ]]; then
			(renice -n 19 -p "$BASHPID" >/dev/null; run_step "$name") >>"$results/background" 2>&1 &
			pids+=($!)
		elif [ "$what" = run ]; then
			run_step "$name"
		fi
	done
	for pid in "${pids[@]}"; do wait "$pid"; done
	cat "$results"/{background,causes}
	printf '\n%s\n%s\n' "$(cat "$results/table")" "$(row total "$SECONDS" '')"
	awk '{ n[$3]++ } END { printf "%d passed, %d failed, %d skipped\n", n["ok"], n["FAILED"], n["SKIPPED"]; exit (n["FAILED"] > 0) }' "$results/table"
}
