# shellcheck shell=bash
# What .ci/run and .ci/full share: installing packages, and running steps with their times.

# With CI set, a test that lacks something (root, a device, a tool) fails instead of skipping.
export CI=true

# need installs Debian packages, unless a command shows that they are there.
need() { # COMMAND PACKAGE...
	if bash -c "$1" >/dev/null 2>&1; then return; fi
	shift
	apt-get update -q
	# A package may start a server of its own; the tests start theirs.
	RUNLEVEL=1 DEBIAN_FRONTEND=noninteractive apt-get install -y -q "$@"
}

need_redis() { need 'command -v redis-server && command -v redis-cli' redis-server redis-tools; }
need_python() { need 'python3 -c "import venv, ensurepip"' python3-venv; }
need_node() { need 'command -v npm' nodejs npm; }
need_ext4() { need 'command -v mkfs.ext4' e2fsprogs; }

# The released versions are built from the history, which a shallow clone lacks.
need_history() { [ "$(git rev-parse --is-shallow-repository)" = false ] || git fetch --unshallow --tags; }

# gotest is go test without its cache, which cannot see the programs that a suite runs. A
# pattern that matches no test of a package is a failure.
gotest() {
	go test -count=1 -timeout 60m "$@" | {
		local line none=0
		while IFS= read -r line; do
			printf '%s\n' "$line"
			[[ $line != *'[no tests to run]' ]] || none=1
		done
		[ "$none" = 0 ]
	}
}

# libraries runs queue libraries briefly, and kills the leader once under each.
libraries() { # NAMES WAY
	gotest -v -tags libraries ./test/libraries -run "TestLibraries/^($1)\$/^$2\$" -args -jobs 200 -kills 1
}

minutes() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }

# run_steps calls the function step_NAME for each name in the array steps, or for those that
# the arguments choose. It goes on after a failure, so that one run shows all that is wrong,
# and ends with a table of times.
run_steps() { # [--list | [--skip] NAME...]
	local chosen=run others=omit name what began status table='' passed=0 failed=0 skipped=0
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
	for name in "${steps[@]}"; do
		if [[ " $* " == *" $name "* ]]; then what=$chosen; else what=$others; fi
		began=$SECONDS
		case $what in
		omit) continue ;;
		skip) what=SKIPPED skipped=$((skipped + 1)) ;;
		run)
			printf '\n=== %s %s\n' "$(minutes "$SECONDS")" "$name"
			# Behind || or if, bash would ignore the failures within the step.
			set +e
			(set -e; "step_$name")
			status=$?
			set -e
			if [ "$status" = 0 ]; then what=ok passed=$((passed + 1)); else what=FAILED failed=$((failed + 1)); fi
			;;
		esac
		table+=$(printf '%-16s %6s  %s' "$name" "$(minutes $((SECONDS - began)))" "$what")$'\n'
	done
	printf '\n%s%-16s %6s\n' "$table" total "$(minutes "$SECONDS")"
	echo "$passed passed, $failed failed, $skipped skipped"
	[ "$failed" = 0 ]
}
