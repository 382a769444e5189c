# What deploy/release/try-deb does on the copy of the machine, with bash -euo pipefail.
fail() {
	echo "FAIL: $*"
	journalctl --no-pager -u trivet | tail -20
	exit 1
}
same() { [ "$1" = "$2" ] || fail "$3: got '$1', not '$2'"; }
package() { dpkg "$@" >/run/try/log 2>&1 || { cat /run/try/log; fail "dpkg $*"; }; }

package -i /run/try/first.deb
same "$(systemctl is-active trivet)" inactive "a new node forms no cluster before it is configured"
grep -q "systemctl enable --now trivet" /run/try/log || fail "the package does not say how to start the node"
same "$(stat -c '%a %U %G' /etc/trivet/trivet.yaml)" "640 root trivet" "the configuration"
for file in /usr/share/man/man1/trivet-serve.1* /usr/share/bash-completion/completions/trivet; do
	[ -s "$file" ] || fail "no $file"
done
systemctl enable --now trivet || fail "the service does not start"
same "$(redis-cli rpush q a b)" 2 rpush
first=$(systemctl show --value -p MainPID trivet)

echo "max-memory: 1gb" >> /etc/trivet/trivet.yaml
package -i /run/try/later.deb
same "$(systemctl is-active trivet)" active "after the upgrade"
[ "$(systemctl show --value -p MainPID trivet)" != "$first" ] || fail "the upgrade did not restart the node"
same "$(redis-cli lpop q)" a "what was written before the upgrade"
same "$(redis-cli config get maxmemory | tail -1)" 1073741824 "the user's configuration after the upgrade"

echo TRIVET_MAX_CLIENTS=77 > /etc/trivet/trivet.env
systemctl restart trivet
same "$(redis-cli config get maxclients | tail -1)" 77 "a variable of trivet.env"
rm /etc/trivet/trivet.env
[ -e "/proc/$(systemctl show --value -p MainPID trivet)/root/proc/meminfo" ] || fail "the node cannot see /proc/meminfo"

package -r trivet
same "$(systemctl is-active trivet)" inactive "after the removal"
[ ! -e /usr/bin/trivet ] || fail "the program is still there"
[ -e /etc/trivet/trivet.yaml ] || fail "the configuration went with the program"
package -P trivet
[ ! -e /etc/trivet ] || fail "the configuration is still there after the purge"
[ -e /var/lib/trivet/raft.db ] || ls /var/lib/trivet/* >/dev/null || fail "the data went with the package"
echo "installed, started, used, upgraded, removed and purged"
