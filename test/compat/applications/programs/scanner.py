"""DuckDB's scanner, with its default settings, reads analyzed tables: alone, and while another session writes."""
import os
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from threading import Event

import duckdb
import psycopg2

READER, WRITER = (f"postgresql://{address}" for address in os.environ["DATABASES"].split())
# The key, whether it is distributed, and the number of rows.
TABLES = {
    "keyed": ("PRIMARY KEY", False, 1000),
    "keyless": ("", False, 1000),
    "spread_keyed": ("PRIMARY KEY", True, 1000),
    "spread_keyless": ("", True, 1000),
    "large_keyed": ("PRIMARY KEY", False, 210000),
    "large_spread_keyless": ("", True, 210000),
}


def session(address):
    connection = psycopg2.connect(address)
    connection.autocommit = True
    return connection.cursor()


def fill(owner):
    owner.execute("SELECT FROM pg_extension WHERE extname = 'kluster'")
    has_shards = owner.rowcount > 0
    for name, (key, is_spread, rows) in TABLES.items():
        options = "WITH (distribute_by = id, partitions = 4)" if is_spread and has_shards else ""
        owner.execute(f"CREATE TABLE {name} (id int {key}, balance int, note text) {options}")
        if not key:
            owner.execute(f"CREATE INDEX ON {name} (id)")
        owner.execute(f"INSERT INTO {name} SELECT g, g, repeat(md5(g::text), 2) FROM generate_series(1, %s) g", [rows])
        owner.execute(f"ANALYZE {name}")
        # From this size on, DuckDB divides a table of PostgreSQL. Other readers must see the size too.
        owner.execute("SELECT relpages > 2000 FROM pg_class WHERE relname = %s", [name])
        print("result", name, "is large:", owner.fetchone()[0])


def transfer(has_begun, must_end):
    """Each transaction takes back what it has added, so that all readers must find the same sums."""
    writer = session(WRITER)
    while not must_end.is_set():
        for name in TABLES:
            change = f"UPDATE {name} SET balance = balance + %s WHERE id = 1;"
            writer.execute(change * 2, [5, -5])
            has_begun.set()


def totals(duck, name):
    return [
        duck.sql(f"SELECT count(*), count(DISTINCT id), sum(balance), bit_xor(hash(note)) FROM pg.{name}").fetchall(),
        duck.sql(f"SELECT count(*) FROM pg.{name}").fetchall(),
        duck.sql(f"SELECT id FROM pg.{name} WHERE id > 500 AND id < 600 ORDER BY id LIMIT 2").fetchall(),
    ]


def main():
    fill(session(READER))
    [extension] = Path("duckdb-scanner").resolve().rglob("postgres_scanner.duckdb_extension")
    duck = duckdb.connect(config={"threads": 4, "autoinstall_known_extensions": False})
    duck.load_extension(str(extension))
    duck.sql(f"ATTACH '{READER}' AS pg (TYPE postgres, READ_ONLY)")
    print("result", duck.sql("SHOW TABLES FROM pg.public").fetchall())
    for name in TABLES:
        print("result", name, totals(duck, name))
    has_begun, must_end = Event(), Event()
    with ThreadPoolExecutor() as pool:
        writer = pool.submit(transfer, has_begun, must_end)
        writer.add_done_callback(lambda _: has_begun.set())
        try:
            has_begun.wait()
            for name in TABLES:
                query = f"SELECT balance FROM {name}"
                alone = duck.execute("SELECT sum(balance) FROM postgres_query('pg', ?)", [query]).fetchall()
                print("result", name, "beside a writer", totals(duck, name), alone)
        finally:
            must_end.set()
        writer.result()


main()
