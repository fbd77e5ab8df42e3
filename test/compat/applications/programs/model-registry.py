"""Four users of MLflow log to shared runs, and register, rename and delete models."""
import multiprocessing
import os
import tempfile

os.environ["MLFLOW_DISABLE_TELEMETRY"] = "true"

from mlflow import MlflowClient
from mlflow.entities import Metric, Param, RunTag

USERS = 4
ROUNDS = 10
ADDRESSES = os.environ["DATABASES"].split()


def connect(user):
    address = f"postgresql+psycopg2://{ADDRESSES[user % len(ADDRESSES)]}"
    return MlflowClient(address, address)


def work(user, experiment, shared_run, start):
    client = connect(user)
    name = f"draft-{user}"
    client.create_registered_model(name, tags={"owner": str(user)})
    start.wait(timeout=120)
    for turn in range(ROUNDS):
        step = USERS * turn + user
        run = client.create_run(experiment, run_name=f"run-{step}").info.run_id
        client.log_batch(run, [Metric("score", step, 1, 0)], [Param("user", str(user))], [RunTag("turn", str(turn))])
        # All users lock and replace the latest value of this metric.
        client.log_metric(shared_run, "progress", step, step=step)
        client.set_tag(shared_run, f"user-{user}", turn)
        client.set_terminated(run)
        version = client.create_model_version(name, f"runs:/{run}/model", run, tags={"step": str(step)}).version
        client.set_registered_model_alias(name, "newest", version)
        # The new name cascades to the versions, and from these to their tags.
        former, name = name, f"model-{user}-{turn}"
        client.rename_registered_model(former, name)
        if turn % 3 == 0:
            client.delete_run(run)
    if user == 0:
        client.delete_registered_model(name)


def main(artifacts):
    client = connect(0)
    experiment = client.create_experiment("shared", artifacts)
    shared_run = client.create_run(experiment, run_name="shared").info.run_id
    client.log_metric(shared_run, "progress", -1, step=-1)
    context = multiprocessing.get_context("spawn")
    start = context.Barrier(USERS)
    users = [context.Process(target=work, args=(user, experiment, shared_run, start)) for user in range(USERS)]
    for user in users:
        user.start()
    for user in users:
        user.join()
    if any(user.exitcode for user in users):
        raise SystemExit("a user has failed")

    shared = client.get_run(shared_run).data
    print("result shared run:", shared.metrics, sorted(shared.tags.items()))
    print("result history:", len(client.get_metric_history(shared_run, "progress")))
    best = client.search_runs([experiment], "metrics.score > 20 and params.user != '1'", order_by=["metrics.score DESC"])
    print("result best runs:", [run.info.run_name for run in best])
    for model in client.search_registered_models(order_by=["name"]):
        versions = client.search_model_versions(f"name = '{model.name}'")
        print("result", model.name, model.tags, model.aliases, sorted(int(one.tags["step"]) for one in versions))


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory:
        main(directory)
