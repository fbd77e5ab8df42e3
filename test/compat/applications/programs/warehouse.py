"""dbt: four analysts build a project in their own schemas, and again with changed seeds on the other server."""
import json
import os
import pathlib
import tempfile
import urllib.parse

import psycopg2
from dbt.cli.main import dbtRunner
from four_users import together, url_of

FILES = {
    "dbt_project.yml": "{name: shop, profile: shop, flags: {send_anonymous_usage_stats: false}}",
    "models/paid.sql": "select id, amount::numeric(12,2) as amount, day from {{ ref('orders') }}",
    "models/daily.sql": "{{ config(materialized='table', indexes=[{'columns': ['day'], 'unique': true}]) }}"
    "select day, sum(amount) from {{ ref('paid') }} group by 1",
    "models/merged.sql": "{{ config(materialized='incremental', incremental_strategy='merge', unique_key='id') }}"
    "select * from {{ ref('paid') }}",
    "models/replaced.sql": "{{ config(materialized='incremental', unique_key='id') }} select * from {{ ref('paid') }}",
    "models/checks.yml": "models: [{name: merged, columns: [{name: id, data_tests: [unique, not_null]}]}]",
    "snapshots/history.sql": "{% snapshot history %}{{ config(unique_key='id', strategy='check', check_cols='all') }}"
    "select * from {{ ref('paid') }}{% endsnapshot %}",
}


def build(folder, user, run):
    url = urllib.parse.urlsplit(url_of(user + run))
    place = {"type": "postgres", "host": url.hostname, "port": url.port, "dbname": url.path[1:], "schema": f"analyst{user}"}
    login = {"user": url.username, "password": "{{ env_var('PGPASSWORD') }}", "threads": 2}
    rows = "".join(f"{n},{n + run / 2 + 0.25},2024-02-{n % 9 + 10}\n" for n in range(run * 20, run * 20 + 50))
    profile = json.dumps({"shop": {"outputs": {"default": place | login}, "target": "default"}})
    for name, text in {**FILES, "profiles.yml": profile, "seeds/orders.csv": f"id,amount,day\n{rows}"}.items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(text)
    outcome = dbtRunner().invoke(["--quiet", "build", "--project-dir", os.fspath(folder), "--profiles-dir", os.fspath(folder)])
    if not outcome.success:
        raise RuntimeError(str(outcome.exception or [one.message for one in outcome.result]))


def work(user):
    with tempfile.TemporaryDirectory() as folder:
        for run in range(2):
            build(pathlib.Path(folder), user, run)
    with psycopg2.connect(url_of(user), options=f"-c search_path=analyst{user}").cursor() as cursor:
        cursor.execute(
            "select (select sum(sum) from daily), (select sum(amount) from merged), (select sum(amount) from replaced),"
            " count(*), count(dbt_valid_to) from history"
        )
        return cursor.fetchone()


if __name__ == "__main__":
    for totals in together(work):
        print("result", *totals)
