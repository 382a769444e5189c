# The settings of docs/recipes.md, then those of a test.
export EXECUTIONS_MODE=queue QUEUE_BULL_REDIS_TIMEOUT_THRESHOLD=600000
address=${NODES%%,*}
export QUEUE_BULL_REDIS_HOST="${address%:*}" QUEUE_BULL_REDIS_PORT="${address#*:}"

export DB_TYPE=postgresdb DB_POSTGRESDB_HOST=127.0.0.1 DB_POSTGRESDB_PORT="$PGPORT"
export DB_POSTGRESDB_USER=postgres DB_POSTGRESDB_DATABASE=postgres
export N8N_ENCRYPTION_KEY=of-a-test N8N_USER_FOLDER="$PWD" N8N_PORT="$PORT" N8N_LISTEN_ADDRESS=127.0.0.1
export N8N_EXPRESSION_ENGINE=legacy # without isolated-vm, which is built by an install script
export N8N_DIAGNOSTICS_ENABLED=false N8N_VERSION_NOTIFICATIONS_ENABLED=false
export NODES_EXCLUDE='[]' # the workflow has an Execute Command node, which is off by default
# Each process has a broker for its task runner, and needs a free port for it.
N8N_RUNNERS_BROKER_PORT=$(node -e 'const s = net.createServer().listen(0, "127.0.0.1", () => { console.log(String(s.address().port)); s.close() })')
export N8N_RUNNERS_BROKER_PORT
