"""Procrastinate: four users defer tasks with locks and retries, and four workers run them."""
import collections

import procrastinate
from four_users import together, url_of

done = []


def app_of(user):
    app = procrastinate.App(connector=procrastinate.PsycopgConnector(conninfo=url_of(user), min_size=1, max_size=3))

    @app.task(name="send", retry=2, pass_context=True)
    def send(context, number):
        if number % 20 == 0 or (number % 6 == 0 and context.job.attempts == 0):
            raise ValueError(number)
        done.append(number)

    return app


def defer(user):
    with app_of(user).open() as app:
        send = app.tasks["send"]
        for number in range(user * 30, user * 30 + 20):
            send.configure(lock=f"account {number % 9}", priority=number % 3).defer(number=number)
        send.batch_defer(*({"number": user * 30 + rest} for rest in range(20, 30)))
        app.job_manager.cancel_job_by_id(send.configure(schedule_in={"hours": 1}).defer(number=-1))
        try:
            return send.configure(queueing_lock="once").defer(number=1001) > 0
        except procrastinate.exceptions.AlreadyEnqueued:
            return False


def work(user):
    done.clear()
    app_of(user).run_worker(wait=False, concurrency=2)
    return list(done)


if __name__ == "__main__":
    with app_of(0).open() as first:
        first.schema_manager.apply_schema()
    print("result queued once:", sum(together(defer)))
    # A worker ends when it finds no task, which can be before the last retry.
    numbers = sum(together(work), []) + work(0) + work(1) + work(0)
    print("result", len(numbers), len(set(numbers)), sum(numbers))
    with app_of(1).open() as second:
        jobs = collections.Counter((job.status, job.attempts) for job in second.job_manager.list_jobs())
        print("result", sorted(jobs.items()), list(second.job_manager.list_queues()))
