"""Four pipelines of dlt load overlapping documents with the strategy `upsert`, which sends MERGE."""
import multiprocessing
import os
import tempfile
from urllib.parse import quote

os.environ["RUNTIME__DLTHUB_TELEMETRY"] = "false"

import dlt

USERS = 4
ROUNDS = 3
ADDRESSES = os.environ["DATABASES"].split()
ACCOUNT = ":".join(quote(os.environ[name], safe="") for name in ("PGUSER", "PGPASSWORD"))


def orders(turn):
    """Half of them exist already. Later rounds delete some, and bring a new column."""
    for number in range(100 * turn, 100 * turn + 200):
        yield {
            "id": number,
            "total": number + turn,
            "gone": turn > 0 and number % 10 == 0,
            "lines": [{"amount": line + turn} for line in range((number + turn) % 4)],
            **({"note": f"round {turn}"} if turn > 0 else {}),
        }


def work(user):
    with tempfile.TemporaryDirectory() as directory:
        os.environ["DLT_DATA_DIR"] = directory
        for turn in range(ROUNDS):
            address = ADDRESSES[(user + turn) % len(ADDRESSES)]
            pipeline = dlt.pipeline(
                f"shop_{user}",
                pipelines_dir=directory,
                destination=dlt.destinations.postgres(f"postgresql://{ACCOUNT}@{address}"),
                dataset_name=f"shop_{user}",
            )
            pipeline.run(
                orders(turn),
                table_name="orders",
                primary_key="id",
                columns={"gone": {"hard_delete": True}},
                write_disposition={"disposition": "merge", "strategy": "upsert"},
            )
        with pipeline.sql_client() as client:
            return [
                client.execute_sql("SELECT count(*), sum(total)::int, count(note) FROM orders"),
                client.execute_sql("SELECT count(*), sum(amount)::int FROM orders__lines"),
            ]


if __name__ == "__main__":
    with multiprocessing.Pool(USERS) as pool:
        for totals in pool.map(work, range(USERS)):
            print("result", totals)
