#!/bin/sh
# n8n's main process and its database.
set -e
. "${0%/*}/env.sh"
. "${0%/*}/../common/postgres.sh"
"$1" import:workflow --input="${0%/*}/workflow.json"
"$1" publish:workflow --id=work
touch migrated
exec "$1" start
