"""pandas writes wide frames with infinities through one server, and reads them through the other."""
import hashlib
import os

import numpy
import pandas
import sqlalchemy

first, second = (sqlalchemy.create_engine(f"postgresql+psycopg2://{place}") for place in os.environ["DATABASES"].split())
random = numpy.random.default_rng(7)
rows = 200
readings = random.normal(size=(rows, 990))
readings[readings > 2] = numpy.inf
readings[readings < -2] = -numpy.inf
readings[abs(readings) < 0.05] = numpy.nan
answers = {f"answer {n}": random.choice(["yes", "no", "it's größer", None], rows) for n in range(400)}
answers["score"] = readings[:, 0]
answers["sent"] = pandas.date_range("2024-02-28", periods=rows, freq="7h")
frames = {"readings": pandas.DataFrame(readings).add_prefix("sensor"), "survey": pandas.DataFrame(answers)}

for name, frame in frames.items():
    frame.head(3).to_sql(name, second)
    frame.head(150).to_sql(name, first, if_exists="replace")
    frame.tail(50).to_sql(name, second, if_exists="append", method="multi", chunksize=20)
    stored = pandas.read_sql_table(name, first, index_col="index").sort_index()
    print("result", name, stored.shape, hashlib.sha256(stored.to_csv().encode()).hexdigest())

for query in [
    "SELECT min(sensor989), max(sensor989), sum(sensor989), count(sensor989) FROM readings",
    "SELECT index, sensor900 FROM readings WHERE sensor900 > 1 ORDER BY sensor900 DESC, index LIMIT 8",
    'SELECT "answer 399", max(score), min(sent) FROM survey GROUP BY 1 ORDER BY 1',
]:
    print("result", pandas.read_sql(query, second).values.tolist())
