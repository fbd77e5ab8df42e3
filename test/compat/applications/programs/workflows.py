"""DBOS: four executors share a queue of durable workflows, and send them messages."""
import collections

from dbos import DBOS, SetWorkflowID
from four_users import together, url_of


@DBOS.step()
def price(number):
    return number * 3


@DBOS.workflow()
def order(number):
    DBOS.set_event("price", price(number))
    return number + DBOS.recv("paid", timeout_seconds=200)


def launch(user):
    settings = {"name": "shop", "application_version": "1", "executor_id": str(user), "log_level": "ERROR"}
    DBOS(config={**settings, "system_database_url": url_of(user), "sys_db_pool_size": 5})
    DBOS.launch()


def work(user):
    launch(user)
    queue = DBOS.register_queue("orders", worker_concurrency=3)
    handles = []
    # All users enqueue all orders. Each runs once, and no executor leaves before the last one has ended.
    for number in range(16):
        with SetWorkflowID(f"order {number}"):
            handles.append(queue.enqueue(order, number))
        if number % 4 == user:
            DBOS.send(f"order {number}", 100, "paid")
    total = sum(handle.get_result() for handle in handles)
    DBOS.destroy()
    return total


if __name__ == "__main__":
    launch(4)
    print("result", together(work))
    print("result", collections.Counter(one.status for one in DBOS.list_workflows(name="order")))
    print("result", DBOS.get_event("order 7", "price"), [step["function_name"] for step in DBOS.list_workflow_steps("order 7")])
    DBOS.destroy()
