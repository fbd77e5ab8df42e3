"""LangGraph: four users continue their threads on alternating servers, and share a store."""
import operator
from typing import Annotated, TypedDict

from four_users import together, url_of
from langgraph.checkpoint.postgres import PostgresSaver
from langgraph.graph import START, StateGraph
from langgraph.store.postgres import PostgresStore


class State(TypedDict):
    lines: Annotated[list, operator.add]


def graph_of(saver):
    graph = StateGraph(State)
    for name in ["read", "answer"]:
        graph.add_node(name, lambda state: {"lines": [f"größe {len(state['lines'])}"]})
        graph.add_edge(START, name)
    return graph.compile(checkpointer=saver)


def work(user):
    thread = {"configurable": {"thread_id": f"thread {user}"}}
    for turn in range(6):
        url = url_of(user + turn)
        with PostgresSaver.from_conn_string(url) as saver, PostgresStore.from_conn_string(url) as store:
            lines = graph_of(saver).invoke({"lines": ["hello"]}, thread)["lines"]
            store.put(("notes", str(user)), str(turn), {"turn": turn}, ttl=60)
            store.put(("shared",), "last", {"turn": turn})
            history = len(list(graph_of(saver).get_state_history(thread)))
    return len(lines), lines[-1], history


if __name__ == "__main__":
    with PostgresSaver.from_conn_string(url_of(0)) as saver, PostgresStore.from_conn_string(url_of(1)) as store:
        saver.setup()
        store.setup()
        print("result", together(work))
        saver.delete_thread("thread 1")
        print("result", len(list(saver.list(None, filter={"source": "input"}))), store.get(("shared",), "last").value)
        print("result", sorted(item.namespace for item in store.search(("notes",), filter={"turn": 3})))
        print("result", store.get(("notes", "2"), "4").value, store.list_namespaces(max_depth=1), store.sweep_ttl())
