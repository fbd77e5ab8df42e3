"""Client of the Kluster API for scripts: one file, Python 3.14 or newer, no other packages.

Copy this file beside your script. Run a job, and wait for its end:

    import kluster

    client = kluster.Client("https://10.0.0.1:35001,https://10.0.0.2:35001", token="…", ca="authority.pem")
    job = client.run("create_cluster", nick_name="orders", ha_mode="rbr", shards=1, nodes=3, comps=1)
    print(job["attachment"]["cluster_name"])

Read what is wrong when something fails:

    try:
        client.run("delete_cluster", cluster_id=7)
    except kluster.KlusterError as error:
        print(error.code, error.kind, error)
        print("What to do:", error.hint)

List clusters, and the problems of their shards:

    for cluster in client.clusters():
        for shard in cluster["shards"]:
            print(cluster["nick_name"], shard["shard_name"], shard["state"], shard["reason"])

docs/reference/api.md of Kluster lists all job types with their parameters. The URL http://MANAGER:35001/api/openapi.json
describes the replies.
"""

import http.client
import json
import os
import ssl
import time
import uuid
from collections.abc import Mapping
from typing import Any
from urllib.parse import quote, urlencode, urlsplit

__all__ = ["Client", "JobFailed", "KlusterError"]

Json = dict[str, Any]

_DEFAULT_URL = "http://127.0.0.1:35001"
# Another manager takes over within this time, in seconds.
_TAKEOVER = 60.0
# In seconds.
_FIRST_PAUSE = 0.1
_LONGEST_PAUSE = 1.0


class KlusterError(Exception):
    """An error of the API, or of the connection to it. Its text says what failed, where and why."""

    def __init__(self, problem: Mapping[str, Any], text: str) -> None:
        super().__init__(text)
        #: Name in docs/reference/errors.md, such as `cluster_not_found`.
        self.kind: str = problem["kind"]
        #: The number of the error in the API, such as 70016.
        self.code: int = problem.get("code", 70001)
        #: What to do.
        self.hint: str = problem.get("hint", "")
        #: Wrong parameters; each has `field`, `value`, `rule` and `code`.
        self.violations: list[Json] = problem.get("violations", [])


class JobFailed(KlusterError):
    """A job has failed or was cancelled. `job` has its steps and notes."""

    def __init__(self, job: Json) -> None:
        error = job["error"] or {"kind": "internal", "message": "no reason is known"}
        super().__init__(error, f"job {job['job_id']} {job['job_type']} has failed: {error['message']}")
        self.job = job


class Client:
    """Calls the managers of one installation. It can be used by several threads at the same time."""

    def __init__(
        self,
        url: str | None = None,
        *,
        token: str | None = None,
        ca: str | None = None,
        deadline: float = 30.0,
    ) -> None:
        """
        url: address of the manager; several ones are separated by commas. Default: KLUSTER_URL, or this machine.
        token: default KLUSTER_TOKEN. Root needs none on the machine of the manager.
        ca: file with the certificate of the authority, if the system does not know it. Default: KLUSTER_CA.
        deadline: for one call, in seconds. Jobs can take longer.
        """
        given = url or os.environ.get("KLUSTER_URL") or _DEFAULT_URL
        self._urls = [one.strip().rstrip("/") for one in given.split(",")]
        for one in self._urls:
            if urlsplit(one).scheme not in ("http", "https") or not urlsplit(one).hostname:
                raise ValueError(f"{one!r} is not the URL of a manager, such as {_DEFAULT_URL}")
        self._token = token or os.environ.get("KLUSTER_TOKEN")
        self._deadline = deadline
        self._tls = ssl.create_default_context(cafile=ca or os.environ.get("KLUSTER_CA") or None)
        # It is on by default, and refuses authorities that lack optional fields.
        self._tls.verify_flags &= ~ssl.VERIFY_X509_STRICT

    def run(self, job_type: str, *, wait: float | None = None, **paras: Any) -> Json:
        """
        Runs a job, and returns it when it is done. Types that are answered at once return their answer.
        Both have the result in `attachment`.

        wait: at most so many seconds; the job continues after a TimeoutError. Default: until it ends.
        paras: the parameters of the job type.
        """
        reply = self.submit(job_type, paras)
        return self.wait(reply["job_id"], wait) if "job_id" in reply else reply

    def submit(self, job_type: str, paras: Mapping[str, Any] | None = None, *, key: str | None = None) -> Json:
        """
        Starts a job and returns it at once, with its `job_id`.

        key: identifies the request. If you repeat a request with the same key, there is still only one job.
        """
        body = {"job_type": job_type, "paras": dict(paras or {}), "user_name": "python"}
        return self._call("POST", "/jobs", body, key)

    def preview(self, job_type: str, **paras: Any) -> Json:
        """Shows what a job would do, and changes nothing."""
        return self._call("POST", "/jobs?preview=true", {"job_type": job_type, "paras": paras})

    def wait(self, job_id: int, timeout: float | None = None) -> Json:
        """Returns the job when it is done. Raises JobFailed, or TimeoutError after `timeout` seconds."""
        end = None if timeout is None else time.monotonic() + timeout
        pause = _FIRST_PAUSE
        answered = time.monotonic()
        while True:
            try:
                job = self.job(job_id)
                answered = time.monotonic()
                if job["phase"] == "ended":
                    if job["status"] == "done":
                        return job
                    raise JobFailed(job)
            except KlusterError as error:
                passing = error.kind in ("manager_unreachable", "not_leader", "metadata")
                if isinstance(error, JobFailed) or not passing or time.monotonic() > answered + _TAKEOVER:
                    raise
            if end is not None and time.monotonic() + pause > end:
                raise TimeoutError(f"job {job_id} has not ended within {timeout} s; it continues")
            time.sleep(pause)
            pause = min(pause * 1.5, _LONGEST_PAUSE)

    def job(self, job_id: int) -> Json:
        """A job with its steps."""
        return self._call("GET", f"/jobs/{int(job_id)}")

    def jobs(self, **filters: Any) -> list[Json]:
        """The newest jobs. Filters: limit, before, status, job_type, cluster."""
        return self._call("GET", f"/jobs?{urlencode(filters)}")["jobs"]

    def cancel(self, job_id: int) -> Json:
        """Cancels a job. Its steps are undone."""
        return self._call("POST", f"/jobs/{int(job_id)}/cancel")

    def clusters(self) -> list[Json]:
        """All clusters with their shards and nodes."""
        return self._call("GET", "/clusters")["clusters"]

    def cluster(self, name: str) -> Json:
        """One cluster, by id, name, or nick name if no other cluster has the same."""
        return self._call("GET", _path("clusters", name))

    def statements(self, cluster: Any, **query: Any) -> Json:
        """The most expensive statements of a cluster. Takes since, until, sort, limit, database and search."""
        return self._call("GET", f"{_path('clusters', cluster, 'statements')}?{urlencode(query)}")

    def statement(self, cluster: Any, statement_id: str, **period: Any) -> Json:
        """One statement with its plan. Takes since and until."""
        return self._call("GET", f"{_path('clusters', cluster, 'statements', statement_id)}?{urlencode(period)}")

    def sessions(self, cluster: Any) -> Json:
        """The sessions of a cluster, and who waits for whom."""
        return self._call("GET", _path("clusters", cluster, "sessions"))

    def cancel_session(self, cluster: Any, session_id: str) -> Json:
        """Cancels the running statement of a session. The id is from sessions()."""
        return self._call("POST", _path("clusters", cluster, "sessions", session_id, "cancel"))

    def end_session(self, cluster: Any, session_id: str) -> Json:
        """Ends a session, and rolls its transaction back. The id is from sessions()."""
        return self._call("POST", _path("clusters", cluster, "sessions", session_id, "end"))

    def machines(self) -> list[Json]:
        """All machines, and whether they answer."""
        return self._call("GET", "/machines")["machines"]

    def status(self) -> Json:
        """Managers, metadata servers, machines and clusters."""
        return self._call("GET", "/status")

    def _call(self, method: str, path: str, body: Json | None = None, key: str | None = None) -> Json:
        """Asks the next manager if one does not answer. The key makes sure that no job runs twice."""
        headers = {"accept": "application/json", "idempotency-key": key or str(uuid.uuid4())}
        if self._token:
            headers["authorization"] = f"Bearer {self._token}"
        content = None if body is None else json.dumps(body).encode()
        if content is not None:
            headers["content-type"] = "application/json"
        end = time.monotonic() + self._deadline
        failures: list[KlusterError] = []
        for url in list(self._urls):
            left = max(end - time.monotonic(), 0.001)
            # A manager that hangs must leave time for the others.
            share = left / (len(self._urls) - len(failures))
            try:
                status, text = self._exchange(url, (method, path, content, headers), time.monotonic() + share)
                return _result(url, status, text)
            except ssl.SSLCertVerificationError as error:
                failures.append(_refused(url, error))
            except (OSError, http.client.HTTPException) as error:
                failures.append(_unreachable(url, str(error) or type(error).__name__))
            # The next call begins with another manager.
            self._urls = [one for one in self._urls if one != url] + [url]
        if len(failures) == 1:
            raise failures[0]
        first = {"kind": failures[0].kind, "hint": failures[0].hint}
        raise KlusterError(first, "; ".join(str(failure) for failure in failures))

    def _exchange(self, url: str, request: Any, end: float) -> Any:
        """Status and text of the reply. The deadline is for the whole exchange, not for each packet."""
        method, path, content, headers = request
        address = urlsplit(url)
        timeout = _left(end)
        if address.scheme == "https":
            connection: http.client.HTTPConnection = http.client.HTTPSConnection(
                address.hostname or "", address.port, timeout=timeout, context=self._tls
            )
        else:
            connection = http.client.HTTPConnection(address.hostname or "", address.port, timeout=timeout)
        try:
            connection.connect()
            # The connection forgets it when the head of the reply has arrived.
            sock = connection.sock
            sock.settimeout(_left(end))
            connection.request(method, f"{address.path}/api/v1{path}", content, headers)
            reply = connection.getresponse()
            text = b""
            while not reply.isclosed():
                sock.settimeout(_left(end))
                part = reply.read1(1 << 16)
                if not part:
                    break
                text += part
            return reply.status, text.decode()
        finally:
            connection.close()


def _path(*parts: Any) -> str:
    return "".join(f"/{quote(str(part), safe='')}" for part in parts)


def _left(end: float) -> float:
    left = end - time.monotonic()
    if left <= 0:
        raise TimeoutError("timed out")
    return left


def _result(url: str, status: int, text: str) -> Json:
    try:
        reply = json.loads(text)
    except ValueError:
        reply = None
    if isinstance(reply, dict) and 200 <= status < 300:
        return reply
    if isinstance(reply, dict) and "kind" in reply:
        raise KlusterError(reply, reply.get("detail", ""))
    raise _unreachable(url, f"HTTP status {status}, but this is no manager: {text[:200]}")


def _unreachable(url: str, reason: str) -> KlusterError:
    hint = "Start the manager with `kluster up`, or give the address of another one."
    return KlusterError({"kind": "manager_unreachable", "hint": hint}, f"The manager at {url} does not answer: {reason}")


def _refused(url: str, error: ssl.SSLCertVerificationError) -> KlusterError:
    hint = "Give the certificate of its authority with `ca` or KLUSTER_CA: managers/authority.pem in the home of a manager."
    text = f"The certificate of {url} is not trusted: {error.verify_message}"
    return KlusterError({"kind": "certificate_refused", "hint": hint}, text)
