#!/bin/sh
# Airflow's own processes and its database.
set -e
. "${0%/*}/env.sh"
. "${0%/*}/../common/postgres.sh"
"$1" db migrate
touch "$AIRFLOW_HOME/migrated"
"$1" dag-processor &
"$1" scheduler &
exec "$1" api-server --host 127.0.0.1 --port "$PORT" --workers 1
