# The settings of docs/recipes.md, then those of a test.
export AIRFLOW__CORE__EXECUTOR=CeleryExecutor
export AIRFLOW__CELERY__BROKER_URL="redis://${NODES%%,*}/0"
export AIRFLOW__CELERY__RESULT_BACKEND="db+postgresql://postgres@127.0.0.1:$PGPORT/postgres"
export AIRFLOW__CELERY__EXTRA_CELERY_CONFIG='{"broker_connection_max_retries": null}'
export AIRFLOW__CELERY_BROKER_TRANSPORT_OPTIONS__VISIBILITY_TIMEOUT=60

export AIRFLOW_HOME="$PWD/airflow"
export AIRFLOW__DATABASE__SQL_ALCHEMY_CONN="postgresql+psycopg2://postgres@127.0.0.1:$PGPORT/postgres"
export AIRFLOW__CORE__DAGS_FOLDER="${0%/*}/dags"
export AIRFLOW__CORE__LOAD_EXAMPLES=False AIRFLOW__CORE__DAGS_ARE_PAUSED_AT_CREATION=False
export AIRFLOW__CORE__SIMPLE_AUTH_MANAGER_ALL_ADMINS=True
export AIRFLOW__CORE__EXECUTION_API_SERVER_URL="http://127.0.0.1:$PORT/execution/"
export AIRFLOW__API_AUTH__JWT_SECRET=what-all-processes-of-a-test-know-of-each-other
export AIRFLOW__API__SECRET_KEY=of-a-test
mkdir -p "$AIRFLOW_HOME"
