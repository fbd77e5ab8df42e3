"""For the benchmark: migrates the empty database of libpq's variables. Prints the milliseconds, without the imports."""
import base64
import json
import os
import sys
import tempfile
import time


def synapse():
    from synapse._scripts.update_synapse_database import main

    configuration = {
        "server_name": "localhost",
        "report_stats": False,
        "database": {"name": "psycopg2", "args": {"dsn": "application_name=synapse"}},
        "signing_key": "ed25519 a " + base64.b64encode(os.urandom(32)).decode().rstrip("="),
        "macaroon_secret_key": os.urandom(16).hex(),
        "trusted_key_servers": [],
    }
    with open("homeserver.yaml", "w") as file:
        json.dump(configuration, file)
    sys.argv[1:] = ["--database-config", "homeserver.yaml", "--run-background-updates"]
    return main


def mlflow():
    os.environ["MLFLOW_DISABLE_TELEMETRY"] = "true"
    from mlflow.store.tracking.sqlalchemy_store import SqlAlchemyStore

    return lambda: SqlAlchemyStore("postgresql+psycopg2://", os.getcwd())


with tempfile.TemporaryDirectory() as directory:
    os.chdir(directory)
    migrate = {"synapse": synapse, "mlflow": mlflow}[sys.argv[1]]()
    begun = time.perf_counter()
    migrate()
    print("milliseconds", 1000 * (time.perf_counter() - begun))
