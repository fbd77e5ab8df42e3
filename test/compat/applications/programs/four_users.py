"""Four users who work at once, two on each of the servers in DATABASES."""
import multiprocessing
import os
from concurrent.futures import ProcessPoolExecutor

PLACES = os.environ["DATABASES"].split()
USERS = 4


def url_of(user, scheme="postgresql"):
    return f"{scheme}://{os.environ['PGUSER']}@{PLACES[user % 2]}"


def together(work):
    """Calls work(user) in a process for each user, and returns the results."""
    with ProcessPoolExecutor(USERS, multiprocessing.get_context("spawn")) as pool:
        return list(pool.map(work, range(USERS)))
