#!/bin/sh
# What an ordinary user does on a system without apt and without a compiler. Arguments: the npm package, and the directory
# of micromamba.
set -eux
test "$(id -u)" != 0
for program in apt-get dpkg gcc cc make; do if command -v "$program"; then exit 1; fi; done
npm install --global --prefix "$HOME/.local" "$1"
PATH="$HOME/.local/bin:$PATH"
engines="$HOME/.local/share/kluster/engines"

# Arguments: a part of the message, and the command.
refused() {
  message=$1
  shift
  if "$@" >output 2>&1; then exit 1; fi
  grep -- "$message" output || { cat output; exit 1; }
}
sql() { kluster connect --cluster quickstart -- -At -v ON_ERROR_STOP=1 -c "$1"; }
servers() { kluster status | grep ' active '; }

refused 'Put conda, mamba or micromamba on the PATH' kluster up
PATH="$2:$PATH"

# The user's settings count. This one leaves something for the update to bring.
printf 'pinned_packages:\n  - ca-certificates<2026\n' >.condarc

# A setup that is killed leaves nothing that looks installed.
kluster setup &
timeout 600 sh -c 'until ls -d "$0"/postgres-* 2>/dev/null; do sleep 0.1; done' "$engines"
kill -KILL $!
refused 'PostgreSQL: missing' kluster setup --check

kluster up --hostaddr 127.0.168.1
kluster status
test "$(servers | grep -c replica)" = 2
sql 'CREATE TABLE fruit (id serial PRIMARY KEY, name text UNIQUE, picked timestamptz DEFAULT now())'
sql "INSERT INTO fruit (name) VALUES ('pear')"
kluster manual-backup-cluster --cluster-id 1 --watch
kluster verify-backup --cluster-id 1 --watch

# What conda-forge lacks does not break setup, and is refused when it is asked for.
kluster setup
kluster setup --check
test -e "$engines/etcd" || refused 'conda-forge has no etcd' kluster machine invite --manager
test -e "$engines/pgbouncer" || refused 'needs PgBouncer' kluster set-poolers --cluster-id 1 --install-pooler on --watch
test -e "$engines/mysql/bin/mysqlrouter" ||
  refused 'needs MySQL Router' kluster create-cluster --nick-name routed --ha-mode rbr --shards 1 --nodes 3 --comps 1 --dbcfg 1 --install-proxysql 1 --watch

# Newer packages for the same versions. The servers run on, until a job restarts them.
rm .condarc
before=$(servers)
kluster setup --update 2>updated || { cat updated; exit 1; }
cat updated
test "$(grep -c 'still runs the old libraries' updated)" = 5
test "$before" = "$(servers)"
sql "INSERT INTO fruit (name) VALUES ('plum')"
test "$(kluster doctor --json | grep -o libraries_replaced | wc -l)" = 5
refused 'allow-pause' kluster update-cluster --cluster-id 1 --watch
kluster update-cluster --cluster-id 1 --allow-pause --watch
kluster update-cluster --cluster-id -1 --allow-pause --watch
if kluster setup --check | grep 'old libraries'; then exit 1; fi
kluster doctor

kluster down
kluster up
test "$(sql "SELECT string_agg(name, ' ' ORDER BY id) FROM fruit")" = 'pear plum'
kluster version
kluster uninstall --delete-data "$(uname -n)"
test ! -e "$HOME/.local/share/kluster"
echo "it ran $(sed -n 's/^setup: \(MySQL\|PostgreSQL\): \([0-9.]*\) in .*/\1 \2/p' updated | paste -sd ' ')"
