"""Add and run the jobs of a distributed-log queue from Python.

Copy this file into your project. It needs Python 3.9 or later, and only the standard library.

    queue = Queue("words", ["http://127.0.0.1:8001", "http://127.0.0.1:8002"])

    job = queue.add("the quick brown fox")            # In a producer.
    print(queue.result(job.id))

    queue.work(lambda job: len(job.value.split()))    # In a worker.

A handler can run more than once for a job, for example if its worker crashes just before it
reports. So give other systems the job's id as an idempotency key.

A StepQueue is a queue whose handlers can also store steps, sleep, and wait for events and jobs.

Problems are reported to the logger "distributed_log". The manual's page
docs/guides/other-languages.md is the guide to this file.
"""

from __future__ import annotations

import asyncio
import atexit
import collections
import concurrent.futures
import contextlib
import functools
import hashlib
import http.client
import inspect
import itertools
import json
import logging
import math
import os
import re
import signal
import socket
import threading
import time
import traceback
import uuid
from datetime import datetime, timezone
from decimal import Decimal
from typing import Any, Awaitable, Callable, Coroutine, Iterable, Iterator, NamedTuple, NoReturn
from urllib.parse import quote, urlencode, urlsplit

logger = logging.getLogger("distributed_log")

# The release that this file belongs to, and the log format that it needs.
VERSION = "0.14.0"
REQUIRED_FORMAT = 10

# The settings of a queue that a worker's code determines.
SETTINGS = ["lease_ms", "backoff_ms", "max_backoff_ms", "tries", "limit", "tenant_limit", "keep_finished"]

MAX_REQUEST_BYTES = 4 * 1024 * 1024
MAX_BATCH_BYTES = 1024 * 1024
MAX_BATCH_JOBS = 1000
MAX_STEP_BYTES = 1024 * 1024
MAX_STEP_STREAMS = 99
MAX_EMITTED_BYTES = 256 * 1024
MAX_EMITTED_IN_WRITE = 500
MAX_WAIT_MS = 30 * 24 * 3600 * 1000
MAX_DELAY_MS = 3650 * 24 * 3600 * 1000
MAX_NAME_BYTES = 255
TIME_PATTERN = r"(?i)\d{4}-\d\d-\d\d[T ]\d\d:\d\d.*(Z|[+-]\d\d:?\d\d)"

# A node that has not answered after this time is left for the next one.
ATTEMPT_SECONDS = 5
# A claim is never aborted, because its answer may hold a job. So a worker can take this long to stop.
CLAIM_SECONDS = 2
# A job writes its output at most once in this time, unless an outcome waits for it.
EMIT_SECONDS = 0.01
# How often a waiting thread looks at its deadlines.
TICK_SECONDS = 0.1
# Nodes remember an idempotency key for ten minutes, and this file relies on half of that.
KEY_SECONDS = 300
# A connection is used again only within this time, so that no node or proxy has dropped it as idle.
IDLE_SECONDS = 1
# A worker keeps the steps of recent jobs up to this size. One job can have 32 MiB of them.
MAX_CACHE_BYTES = 64 * 1024 * 1024
# Once a job's steps have this many messages, a step with unlimited tries stores only its first failure.
LONG_JOB_MESSAGES = 1000


# ------------------------------------------------------------------------------------------ errors


class QueueError(Exception):
    """A call has failed. `code` is one of the API's error codes, such as "RIGHT_MISSING"."""

    def __init__(self, code: str, message: str, stream: str | None = None):
        super().__init__(code, message)
        self.code = code
        self.message = message
        # The stream for which a write was refused, if the node has named one.
        self.stream = stream

    def __str__(self) -> str:
        return f"{self.code}: {self.message}"


class Unavailable(QueueError):
    """No node could serve the call in time. If it was a write, it may still have been made."""


class PermanentFailure(Exception):
    """A handler raises this to make its job dead at once."""


class StepFailed(PermanentFailure):
    """A step has failed for good. Every run gets only the `name` and the `message` of its error."""

    def __init__(self, step: str, name: str, message: str):
        super().__init__(step, name, message)
        self.step = step
        self.name = name
        self.message = message

    def __str__(self) -> str:
        return f"the step {self.step} has failed: {self.message or self.name}"


class RetryLater(Exception):
    """A handler raises this to get its job again after exactly this wait, of up to 30 days.

    That uses up a try, unless there is a `hold`. With hold="group", no job of the queue starts
    during the wait, and with hold="tenant", no job of the same tenant does.
    """

    def __init__(self, after_ms: float, hold: str | None = None):
        if hold not in (None, "group", "tenant"):
            raise ValueError(f'hold must be "group" or "tenant", not {hold!r}')
        if after_ms > MAX_WAIT_MS:
            raise ValueError(f"RetryLater waits at most 30 days, not {after_ms} ms. Use a delayed job")
        super().__init__("the handler asked to retry later")
        self.after_ms = math.ceil(max(after_ms, 0))
        self.hold = hold


# --------------------------------------------------------------------------------------- the queue


class Added(NamedTuple):
    """A job that was added, or the one that already had its id or its unique key."""

    id: str
    is_new: bool


class Queue:
    """A job queue. Threads can share it.

    `urls` are the addresses of the nodes, and `token` is needed if the cluster uses tokens. Their
    defaults are the variables DISTRIBUTED_LOG_URLS, with commas between the addresses, and
    API_TOKEN. A call tries the nodes in turn for `timeout_ms`, and then raises Unavailable.
    """

    def __init__(
        self,
        name: str,
        urls: str | Iterable[str] | None = None,
        *,
        token: str | None = None,
        timeout_ms: float = 30_000,
    ):
        if urls is None:
            urls = os.environ.get("DISTRIBUTED_LOG_URLS") or "http://127.0.0.1:8001"
        if isinstance(urls, str):
            urls = _trim(urls).replace(",", " ").split()
        token = _parse_token(token or os.environ.get("API_TOKEN", ""))
        path = f"/v1/queues/{quote(name, safe='')}"
        self._name = name
        self._nodes = _Nodes(_parse_urls(urls), path, token, timeout_ms / 1000)

    def add(self, value: Any, **options: Any) -> Added:
        """Adds a job, and returns once a majority of the nodes has it on disk.

        The options are id, unique, replace, max_wait_ms, after_ms, at, sequence, tenant, priority, cost
        and headers. The datetime `at` needs a time zone.
        """
        answer = self._nodes.write("/jobs", _new_job(value, options))
        return Added(answer["id"], answer["is_new"])

    def add_all(
        self, values: Iterable[Any], options: Callable[[Any], dict] | None = None
    ) -> list[Added]:
        """Adds any number of jobs, in order. `options` returns the options for a value.

        It checks all options first. If it fails after that, its error says how many jobs have been
        added at least. If they have ids, simply call it again.
        """
        if isinstance(values, (str, dict)):
            raise TypeError("add_all takes a list of values")
        jobs = [_new_job(value, options(value) if options else {}) for value in values]
        for index, job in enumerate(jobs):
            if flaw := _find_flaw(self._name, job):
                raise QueueError("JOB_INVALID", f"the job at index {index}: {flaw}. No job was added")
        added: list[Added] = []
        try:
            for batch in _batches_of(jobs):
                self._add_batch(batch, added)
        except QueueError as error:
            if not added:
                raise
            # The node's hint is about one request, and this call has made others.
            problem = error.message.replace("Nothing was changed. ", "")
            count = f"At least {len(added)} of the {len(jobs)} jobs have been added, or were known"
            raise type(error)(error.code, f"{problem} {count}") from None
        return added

    def prepare(self, value: Any, **options: Any) -> dict:
        """Returns a job for a step to attach, without adding it. The options are those of `add`."""
        job = _new_job(value, options)
        if flaw := _find_flaw(self._name, job):
            raise QueueError("JOB_INVALID", f"the job cannot be prepared: {flaw}")
        return {"stream": _format_record_name(self._name, job.pop("id", uuid.uuid4().hex)), "job": job}

    def status(self, id: str) -> dict:
        """Returns the job's `state`, with details such as its `progress`, `result` or `error`."""
        job = self._nodes.call("GET", "/job", query={"id": id})
        return {name: _readable(member) for name, member in job.items()}

    def result(self, id: str, timeout_ms: float = math.inf) -> Any:
        """Waits for what the job's handler returns. Raises JOB_DEAD, JOB_CANCELLED or TIMEOUT."""
        deadline = time.monotonic() + timeout_ms / 1000
        while True:
            wait = min(max(deadline - time.monotonic(), 0), 10)
            job = self._nodes.call("GET", "/job", query={"id": id, "wait": "true"}, wait=wait)
            if job["state"] == "done":
                return _readable(job.get("result"))
            if job["state"] == "dead":
                raise QueueError("JOB_DEAD", f"the job {id} has failed: {job.get('error')}")
            if job["state"] == "cancelled":
                raise QueueError("JOB_CANCELLED", f"the job {id} has been cancelled")
            if time.monotonic() >= deadline:
                raise QueueError("TIMEOUT", f"the job {id} is still {job['state']}")

    def follow(self, id: str, after: str | None = None) -> Iterator[dict]:
        """Yields the job's output and progress as they come, and last an event whose `type` is "end".

        To resume, pass the `offset` of the last event as `after`.
        """
        while True:
            query = {"id": id, "live": "long-poll", **({"after": after} if after else {})}
            for event in _readable(self._nodes.call("GET", "/job/events", query=query, wait=10)["events"]):
                after = event.get("offset")
                yield event
                if after is None:
                    return

    def cancel(self, id: str) -> bool:
        """Cancels a job. Returns False if it is already done or dead."""
        return self._nodes.write("/job/cancel", {"id": id})["state"] == "cancelled"

    def work(
        self,
        handler: Callable[[Job], Any],
        *,
        concurrency: int = 1,
        handler_ms: float = 300_000,
        grace_ms: float = 20_000,
        worker: str | None = None,
        stop: threading.Event | None = None,
        **settings: Any,
    ) -> None:
        """Calls `handler(job)` for each job, until SIGTERM or SIGINT arrives or `stop` is set.

        Up to `concurrency` handlers run at once, each in a thread. A try fails after `handler_ms`.
        When the worker stops, its handlers get `grace_ms` to finish, and their jobs are then given
        back. `worker` is its name in the status of a job. The `settings` are those of the whole
        queue, such as tries, backoff_ms, lease_ms and keep_finished. One that you omit returns to
        its default, unless an operator has set it.

        If the handler is `async def` or returns an awaitable, that runs on the worker's own event
        loop, and is cancelled when `job.aborted` is set.

        To serve several queues, call `work` in the main thread for one of them, and in other threads
        for the rest. A signal stops them all, and the call in the main thread returns last.

        An outage does not end a worker. If it cannot go on, for example because its token lacks a
        right or its queue has been deleted, it raises a QueueError.
        """
        if not callable(handler):
            raise TypeError("the handler must be a function that takes a job")
        if inspect.isgeneratorfunction(handler) or inspect.isasyncgenfunction(handler):
            raise TypeError("the handler must not use yield, because its code would never run")
        if concurrency < 1:
            raise ValueError(f"concurrency must be at least 1, not {concurrency}")
        if _is_in_event_loop():
            logger.warning(
                "work() blocks the running event loop until the worker stops. Call it outside "
                "that loop, or as: await asyncio.to_thread(queue.work, handler, stop=event)"
            )
        name = worker or f"{socket.gethostname()}:{os.getpid()}"
        self._create_worker(name, handler, handler_ms / 1000, stop).run(
            settings, concurrency, grace_ms / 1000
        )

    def _create_worker(self, name: str, handler: Callable, *options: Any) -> _Worker:
        return _Worker(self._nodes, name, handler, *options)

    def _add_batch(self, jobs: list[dict], added: list[Added]) -> None:
        """Extends `added` by the jobs that are not refused, and then raises the first refusal."""
        answer = self._nodes.write("/add-many", {"jobs": jobs})
        known, left_out, ids = set(answer["known"]), set(answer["left_out"]), answer.get("ids", {})
        for place, job in enumerate(jobs):
            if place not in left_out:
                added.append(Added(ids.get(str(place)) or job["id"], place not in known))
        if "errors" in answer:
            raise _error_of(400, _encode(answer["errors"][0]), "")
        if left_out:
            raise QueueError("FORMAT_TOO_OLD", "the nodes cannot add such jobs in batches. Update them.")


def _new_job(value: Any, options: dict) -> dict:
    job = {name: option for name, option in options.items() if option is not None}
    if "unique" not in job:
        job.setdefault("id", f"{time.time_ns():x}-{os.urandom(8).hex()}")
    if isinstance(job.get("at"), datetime):
        job["at"] = _format_time(job["at"])
    return _copy_of({**job, "value": value})


def _format_record_name(queue: str, id: str) -> str:
    special = r"[%/*\0-\x1f\x7f-\x9f]|^\.(?=\.?\Z)"
    return f"jobs/{queue}/" + re.sub(special, lambda match: "%" + match[0].encode().hex("%").upper(), id)


def _format_time(at: datetime) -> str:
    if at.utcoffset() is None:
        raise ValueError(
            "`at` has no time zone, so it could be UTC or local time. "
            "Use datetime.now(timezone.utc), or call astimezone() on a local time"
        )
    return at.astimezone(timezone.utc).isoformat(timespec="milliseconds")


def _find_flaw(queue: str, job: dict) -> str | None:
    """Says why the nodes would refuse the job's options. What some node might accept is left to them."""

    def is_text(text: Any, max_bytes: int) -> bool:
        is_unicode = isinstance(text, str) and not re.search("[\ud800-\udfff]", text)
        return is_unicode and 0 < len(text.encode()) <= max_bytes

    def is_key(key: Any, folder: str) -> bool:
        return is_text(key, MAX_NAME_BYTES - len(f"jobs/{queue}/{folder}/"))

    def is_delay(ms: Any) -> bool:
        return type(ms) in (int, float) and ms % 1 == 0 and 0 <= ms <= MAX_DELAY_MS

    is_valid = {
        "value": lambda _: True,
        "id": lambda id: is_key(id, "progress"),
        "sequence": lambda key: is_key(key, "sequences"),
        "unique": lambda key: is_text(key, MAX_NAME_BYTES) and "id" not in job,
        "replace": lambda flag: flag is False or (flag is True and "unique" in job),
        "tenant": lambda name: is_text(name, 128) and not re.search("[\0-\x1f\x7f-\x9f]", name),
        "priority": lambda number: type(number) in (int, float) and number in range(1, 6),
        "cost": lambda cost: type(cost) in (int, float) and cost % 1 == 0 and 1 <= cost <= 10**9,
        "after_ms": is_delay,
        "max_wait_ms": lambda ms: is_delay(ms) and job.get("replace") is True,
        "at": lambda at: re.fullmatch(TIME_PATTERN, str(at)) and "after_ms" not in job,
        "headers": lambda own: isinstance(own, dict) and all(type(text) is str for text in own.values()),
    }
    for name, option in job.items():
        if name not in is_valid:
            return f"a job has no option {name!r}"
        if not is_valid[name](option):
            return f"its {name} is invalid, or does not go with its other options"
    return None


def _batches_of(jobs: list[dict], max_jobs: int = MAX_BATCH_JOBS) -> Iterator[list[dict]]:
    batch: list[dict] = []
    batch_bytes = 0
    for job in jobs:
        job_bytes = len(_encode(job))
        if batch and (batch_bytes + job_bytes > MAX_BATCH_BYTES or len(batch) == max_jobs):
            yield batch
            batch, batch_bytes = [], 0
        batch.append(job)
        batch_bytes += job_bytes
    if batch:
        yield batch


# -------------------------------------------------------------------------------------------- JSON


def _encode(value: Any) -> bytes:
    """Raises an error for what JSON cannot store, such as a date, a set or NaN."""
    text = json.dumps(value, allow_nan=False, ensure_ascii=False, separators=(",", ":"))
    return text.encode(errors="backslashreplace")  # JSON escapes a lone surrogate in the same way.


def _copy_of(value: Any) -> Any:
    """Checks that a value can be stored, and protects it from changes while it waits to be sent."""
    return json.loads(_encode(value), object_pairs_hook=_dict_of)


def _dict_of(pairs: list[tuple[str, Any]]) -> dict:
    """JSON turns every key into a string, so the keys 1 and "1" would overwrite each other."""
    members = dict(pairs)
    if len(members) < len(pairs):
        [(key, _)] = collections.Counter(key for key, _ in pairs).most_common(1)
        raise ValueError(f"two keys of a dict both become {key!r} in JSON")
    return members


def _decode(answer: str) -> dict:
    """Python refuses some valid JSON, such as very deep lists. Such a member becomes a QueueError."""
    try:
        return json.loads(answer)
    except json.JSONDecodeError:
        raise
    except (RecursionError, ValueError):
        members = {}
    for name, text in _members_of(answer):
        try:
            members[name] = json.loads(text)
        except (RecursionError, ValueError) as error:
            reason = f"Python cannot read the job's {name}: {error}. Store it as a string instead"
            members[name] = QueueError("JSON_UNREADABLE", reason)
    return members


def _members_of(text: str) -> Iterator[tuple[str, str]]:
    """Splits a JSON object into the names and texts of its members, without recursion."""
    depth, name, start = 0, None, 0
    for token in re.finditer(r'"[^"\\]*(?:\\.[^"\\]*)*"|[][{}:,]', text):
        if depth == 1 and name is None:
            name = json.loads(token[0])
        elif depth == 1 and token[0] == ":":
            start = token.end()
        elif depth == 1 and token[0] in (",", "}"):
            yield name, text[start : token.start()]
            name = None
        depth += (token[0] in ("[", "{")) - (token[0] in ("]", "}"))


def _readable(member: Any) -> Any:
    if isinstance(member, QueueError):
        raise member
    return member


# -------------------------------------------------------------------------------------- the worker


class Job:
    """What a handler gets."""

    def __init__(self, claimed: dict, report: Callable[[Any], None], output: _Output):
        self.id: str = claimed["id"]
        self.value: Any = claimed["value"]
        self.headers: dict[str, str] = claimed["headers"]
        self.tenant: str | None = claimed.get("tenant")
        # How many earlier tries have failed.
        self.failures: int = claimed["failures"]
        # When the job was added, and for the run of a schedule, when it was due. Both are RFC 3339.
        self.added_at: str | None = claimed.get("added_at")
        self.due: str | None = claimed.get("due")
        # Set if the job is cancelled, has timed out or has gone to another worker, or if the worker
        # stops waiting for it. The handler should then end soon. What it returns is dropped.
        self.aborted = threading.Event()
        self._report = report
        self._output = output

    def progress(self, value: Any) -> None:
        """Publishes any JSON value as the job's progress. It neither waits nor raises."""
        self._report(value)

    def emit(self, value: Any) -> None:
        """Adds a JSON value of up to 256 KiB to the job's output. It is stored before the outcome."""
        if not self.aborted.is_set():
            self._output.emit(value)


class _Output:
    """What one try emits. A thread of its own sends it, one request at a time, so it keeps its order."""

    def __init__(self, send: Callable[[str, dict], Any]):
        self.send = send
        self.pid = os.getpid()
        self.changed = threading.Condition()
        # Each entry stays here, with its size, until it is stored.
        self.unsent: collections.deque = collections.deque()
        # The steps that have emitted, in this run or in an earlier one.
        self.emitters: set[str] = set()
        # A full output takes only resets.
        self.is_full = False
        self.is_closed = False
        self.error: Exception | None = None

    def emit(self, value: Any, step: str | None = None) -> None:
        if os.getpid() != self.pid:
            raise RuntimeError("a child process cannot emit, so let the handler do that")
        if self.error:
            raise self.error
        if len(_encode(value)) > MAX_EMITTED_BYTES:
            raise ValueError("an emitted value has at most 256 KiB as JSON. Emit it in parts")
        entry = {"value": _copy_of(value)}
        with self.changed:
            if self.is_full:
                return
            if step is not None:
                entry.update(step=step, first=step not in self.emitters)
                self.emitters.add(step)
            self._add(entry)

    def reset(self, step: str) -> None:
        """Voids what a step has emitted, if it is known to have done so."""
        if step in self.emitters:
            self._add({"step": step, "reset": True})

    def flush(self, closes: bool = False) -> None:
        """Waits until all entries are stored, and raises the error if the nodes have refused some."""
        with self.changed:
            self.is_closed |= closes
            self.changed.notify_all()
            self.changed.wait_for(lambda: not self.unsent)
        if self.error:
            raise self.error

    def _add(self, entry: dict) -> None:
        with self.changed:
            if self.is_closed:
                return
            self.unsent.append((entry, len(_encode(entry))))
            if len(self.unsent) == 1:
                _start(self._send_all)

    def _send_all(self) -> None:
        while True:
            with self.changed:
                self.changed.wait(EMIT_SECONDS)
                first = list(itertools.islice(self.unsent, MAX_EMITTED_IN_WRITE))
            totals = itertools.accumulate(size for _, size in first)
            count = max(1, sum(total <= MAX_EMITTED_BYTES for total in totals))
            is_last = False
            try:
                self.is_full |= self.send("/emit", {"output": [entry for entry, _ in first[:count]]})["truncated"]
            except Exception as error:
                is_last = True
                if getattr(error, "code", None) != "LEASE_LOST":  # Then the outcome is refused too.
                    self.error = error
            with self.changed:
                self.is_closed |= is_last
                for _ in range(len(self.unsent) if is_last else count):
                    self.unsent.popleft()
                if not self.unsent:
                    return self.changed.notify_all()


class _Worker:
    """Has one thread for each handler that may run. That claims a job, and sees its try through."""

    def __init__(
        self, nodes: _Nodes, name: str, handler: Callable, timeout: float, stop: threading.Event | None
    ):
        self.nodes = nodes
        self.name = name
        self.handler = handler
        self.timeout = timeout
        self.has_callers_stop = stop is not None
        self.stop = stop or threading.Event()
        self.grace_is_over = threading.Event()
        self.error: Exception | None = None
        self.loop = _EventLoop()
        # The id of the log in which the worker has declared its queue.
        self.log_id: str | None = None

    def run(self, settings: dict, concurrency: int, grace: float) -> None:
        with _process.running(self):
            with _process.stopping_on_signals():
                self._declare(settings)
                threads = [_start(functools.partial(self._run_jobs, settings)) for _ in range(concurrency)]
                self._wait_for_stop()
            _join(threads, grace)
            self.grace_is_over.set()
            _join(threads, ATTEMPT_SECONDS)
            self.loop.close()
        if self.error:
            raise self.error

    def _declare(self, settings: dict) -> None:
        before = self._ask("PUT", "", {}) if settings.get("keep_finished") else None
        try:
            after = self._ask("PUT", "", {"managed": SETTINGS, **settings})
        except QueueError as error:
            if error.code != "PARAMETER_INVALID":
                raise
            # A node of the previous release does not know that field.
            after = self._ask("PUT", "", settings)
        self.log_id = self.nodes.log_id
        if not before or not after:
            return
        old, new = before["keep_finished"], after["keep_finished"]
        if any(new[limit] < old[limit] for limit in old) and self._has_finished_jobs():
            logger.warning(
                "keep_finished was lowered from %s to %s, but not for the jobs that have finished "
                "already. To delete all finished jobs now, run: distributed-log jobs %s --clean",
                old,
                new,
                after["queue"],
            )

    def _has_finished_jobs(self) -> bool:
        try:
            counts = self.nodes.call("GET", "", retry_for=0)["counts"]
        except QueueError:  # A mere warning must not stop the worker.
            return False
        return counts["done"] + counts["cancelled"] > 0

    def _wait_for_stop(self) -> None:
        # The main thread gets a second to start its own worker.
        _wait_until(self.stop.is_set, 1)
        _wait_until(lambda: self.stop.is_set() or not self._can_hear_sigterm())
        if not _wait_until(self.stop.is_set, 2 * TICK_SECONDS):
            logger.warning(
                "SIGTERM will not stop the worker for %s cleanly, because only the main thread gets "
                "signals. Call work() there for one of your queues, or pass stop= and set that "
                "event in your own signal handler",
                self.nodes.path,
            )
        _wait_until(self.stop.is_set)

    def _can_hear_sigterm(self) -> bool:
        is_handled = signal.getsignal(signal.SIGTERM) != signal.SIG_DFL
        return bool(_process.earlier_handlers) or (self.has_callers_stop and is_handled)

    def _run_jobs(self, settings: dict) -> None:
        try:
            while not self.stop.is_set():
                claimed = self._claim_or_declare(settings)
                if claimed:
                    self._create_try(claimed).run()
        except Exception as error:
            self.error = error
            self.stop.set()

    def _create_try(self, claimed: dict) -> _Try:
        return _Try(self, claimed)

    def _claim_or_declare(self, settings: dict) -> Any:
        """If the cluster has begun a new log, nobody has deleted the queue, so the worker goes on."""
        log_id = self.log_id
        try:
            return self._claim()
        except QueueError as error:
            if error.code != "GROUP_NOT_FOUND" or self.nodes.log_id == log_id:
                raise
        self._declare(settings)
        return None

    def _claim(self) -> Any:
        """Fails if the queue has been deleted, instead of creating it again."""
        body = {"worker": self.name, "declare": False}
        return self._ask("POST", "/claim", body, wait=CLAIM_SECONDS)

    def _ask(self, method: str, route: str, body: dict, wait: float | None = None) -> Any:
        """Repeats a call through any outage. Returns None if the worker stops first."""
        while not self.stop.is_set():
            try:
                return self.nodes.call(method, route, body, wait=wait, retry_for=0)
            except Unavailable:
                time.sleep(2 * TICK_SECONDS)
        return None


class _Try:
    """One try of a job. The handler runs in a thread of its own, so that the lease can be renewed."""

    def __init__(self, worker: _Worker, claimed: dict):
        self.worker = worker
        self.output = _Output(self._send)
        self.job = Job(claimed, self._note_progress, self.output)
        self.unreadable = [each for each in claimed.values() if isinstance(each, QueueError)]
        self.pid = os.getpid()
        self.receipt: str = claimed["receipt"]
        self.lease: float = claimed["lease_ms"] / 1000
        self.renewed_at = time.monotonic()
        self.deadline = math.inf
        self.result: Any = None
        self.error: BaseException | None = None
        self.has_ended = threading.Event()
        self.is_cancelled = False
        self.is_over = False
        # It holds the newest progress, until that is sent.
        self.unsent: collections.deque = collections.deque(maxlen=1)

    def run(self) -> None:
        try:
            if self.worker.stop.is_set():
                self._send("/release", {"unstarted": True})  # The job regains its unique key.
                return
            if self.unreadable:
                return self._fail(PermanentFailure(self.unreadable[0].message))
            self._run_handler()
        except QueueError as error:
            logger.warning("the job %s was not given back: %s", self.job.id, error)
        finally:
            self.is_over = True
            self._drop_progress("its try is over")

    def _run_handler(self) -> None:
        self.deadline = time.monotonic() + self.worker.timeout
        _start(self._call_handler)
        try:
            self._see_through()
        except QueueError as error:  # Most likely, the job is cancelled or its lease has run out.
            self._abort(patience=self.lease / 3)
            self._give_back(f"is aborted: {error}")
            # The handler counts against `concurrency` for one lease time in all.
            stop = self.worker.stop
            _wait_until(lambda: self.has_ended.is_set() or stop.is_set(), 2 * self.lease / 3)

    def _call_handler(self) -> None:
        try:
            self.result = self._handle()
        except BaseException as error:  # Even sys.exit() only fails the job.
            self.error = error
        try:
            self._flush_output(closes=True)
        except Exception as error:
            self.error = self.error or error
        self.has_ended.set()

    def _flush_output(self, closes: bool = False) -> None:
        """This may take as long as an outage, which is no timeout of the handler."""
        if not self.job.aborted.is_set():
            self.deadline = math.inf
            self.output.flush(closes)

    def _handle(self) -> Any:
        return self._resolve(self.worker.handler(self.job))

    def _resolve(self, returned: Any) -> Any:
        """Waits for a future or an awaitable, and returns a copy of the result."""
        if isinstance(returned, concurrent.futures.Future):
            returned = returned.result()
        if inspect.isawaitable(returned):
            return self.worker.loop.run(_await_result(returned), self.job.aborted)
        return _copy_result(returned)

    def _see_through(self) -> None:
        """Keeps the lease while the handler runs, and then reports how the try has ended."""
        is_in_time = self._keep_lease()
        if not is_in_time:
            # The handler can still save its progress, and the next job of its sequence must wait.
            self.job.aborted.set()
            self.deadline = time.monotonic() + self.lease
            self._keep_lease()
        is_interrupted = self.worker.grace_is_over.is_set() and not self.has_ended.is_set()
        if is_interrupted:
            self._abort(patience=0.6)
        self._send_progress()
        if is_interrupted:
            self._give_back("is given back, because the worker stops")
        elif self.is_cancelled:
            self._give_back("has been cancelled")
        elif not is_in_time:
            self._fail(TimeoutError(f"the handler took over {self.worker.timeout:g} s"))
        elif self.error is None:
            self._complete()
        else:
            self._fail(self.error)

    def _keep_lease(self) -> bool:
        """Waits for the end of the handler or of the grace period. Returns False at the deadline."""
        while not self.has_ended.wait(TICK_SECONDS) and not self.worker.grace_is_over.is_set():
            if time.monotonic() >= self.deadline:
                return False
            self._send_progress()
            if time.monotonic() >= self.renewed_at + self.lease / 3:
                with contextlib.suppress(Unavailable):  # The next round tries another node.
                    self._renew("/renew", {}, retry_for=0)
        return True

    def _renew(self, route: str, fields: dict, retry_for: float) -> None:
        sent_at = time.monotonic()
        answer = self._send(route, fields, retry_for)
        self.renewed_at = sent_at
        self.lease = answer["lease_ms"] / 1000
        # The renewals go on, so that the next job of its sequence waits until the handler has ended.
        if answer.get("cancelled"):
            self.is_cancelled = True
            self.job.aborted.set()

    def _note_progress(self, value: Any) -> None:
        try:
            self.unsent.append(_copy_of(value))
        except Exception as error:
            logger.warning("the progress of the job %s was not stored: %s", self.job.id, error)
        if os.getpid() != self.pid:
            self._drop_progress("a child process cannot report it, so let the handler do that")
        elif self.is_over:
            self._drop_progress("its try is over")

    def _drop_progress(self, why: str) -> None:
        if self.unsent:
            self.unsent.clear()
            logger.warning("the progress of the job %s was not stored: %s", self.job.id, why)

    def _send_progress(self) -> None:
        if not self.unsent:
            return
        try:
            self._renew("/progress", {"progress": self.unsent.pop()}, retry_for=self.lease / 3)
        except (QueueError, RecursionError) as error:
            logger.warning("the progress of the job %s was not stored: %s", self.job.id, error)
            if isinstance(error, QueueError) and error.code == "LEASE_LOST":
                raise

    def _complete(self, **fields: Any) -> None:
        try:
            self._send("/complete", {"result": self.result, **fields})
        except RecursionError as error:  # The request is one level deeper than the result.
            self._fail(_unstorable(error))
        except QueueError as error:
            if error.code not in ("BODY_TOO_LARGE", "MESSAGE_TOO_LARGE", "STREAM_FULL"):
                raise
            self._fail(_unstorable(error))

    def _fail(self, error: BaseException, prefix: str = "", **options: Any) -> None:
        details = _details_of(error)
        message = prefix + (details["message"] or details["name"])
        failure: dict = {"error": {**details, "message": message}, **options}
        if isinstance(error, RetryLater):
            failure.update(retry_after_ms=error.after_ms, hold=error.hold)
        else:
            failure.update(permanent=isinstance(error, PermanentFailure))
            logger.error("the job %s has failed:%s", self.job.id, _stack_of(error))
        self._send("/fail", failure)
        if isinstance(error, RetryLater) and not error.hold and self._read_status().get("state") == "dead":
            logger.error("the job %s is dead, because RetryLater has used its last try", self.job.id)

    def _read_status(self) -> dict:
        """The status serves only for a report, so it is empty if the first node cannot give it."""
        try:
            return self.worker.nodes.call("GET", "/job", query={"id": self.job.id}, retry_for=0)
        except QueueError:
            return {}

    def _abort(self, patience: float) -> None:
        """Asks the handler to end, and waits for that. Python cannot end a thread by force."""
        self.job.aborted.set()
        self.has_ended.wait(patience)

    def _give_back(self, why: str) -> None:
        logger.warning("the job %s %s", self.job.id, why)
        self._send("/release", {"still_running": not self.has_ended.is_set()})

    def _send(self, route: str, fields: dict, retry_for: float = 600) -> Any:
        """By default, it outlasts a long outage, because a new leader continues the leases."""
        body = {"receipt": self.receipt, **fields}
        # An attempt that hangs must leave time for another before the lease runs out.
        attempt = min(self.lease / 4, ATTEMPT_SECONDS)
        # A repeated renewal or release does no harm, so it needs no key.
        key = None if route in ("/renew", "/release") else uuid.uuid4().hex
        return self.worker.nodes.call(
            "POST", route, body, key=key, attempt=attempt, retry_for=retry_for
        )


def _copy_result(returned: Any) -> Any:
    """Copies it at once, because other handlers may go on to change the same object."""
    if inspect.isgenerator(returned) or inspect.isasyncgen(returned):
        raise PermanentFailure(
            "the handler has returned a generator, whose code has not run. Make it return a list"
        )
    try:
        return _copy_of(returned)
    except Exception as error:
        raise _unstorable(error) from None


def _unstorable(cause: Exception) -> PermanentFailure:
    """If the result can never be stored, another try would only repeat the job's effects."""
    reason = f"the handler has run, but its result cannot be stored: {cause}"
    return PermanentFailure(f"{reason}. Make it return plain data of under 4 MiB, or None")


def _details_of(error: BaseException, is_cause: bool = False) -> dict:
    """Each part is cut by itself, so that a long message leaves room for the stack and the cause."""
    name, message = type(error).__name__, _message_of(error)
    frames = _without_credentials("".join(traceback.format_tb(error.__traceback__)))
    if is_cause:
        return {"name": name, "message": message[:300], "stack": f"{frames[-700:]}{name}"}
    stack = f"{frames[-2000:]}{name}: {message[:200]}"
    details: dict = {"name": name, "message": message[:1000], "stack": stack}
    cause = error.__cause__ if error.__suppress_context__ else error.__context__
    if cause is not None:
        details["cause"] = _details_of(cause, is_cause=True)
    return details


def _message_of(error: BaseException) -> str:
    try:
        return _without_credentials(str(error))
    except Exception:
        return "(its __str__ has failed)"


def _stack_of(error: BaseException) -> str:
    """Returns the traceback with its causes, to be printed below a report."""
    try:
        stack = "".join(traceback.TracebackException.from_exception(error).format())
    except Exception:  # Python cannot format every exception.
        stack = _details_of(error)["stack"]
    return "\n" + _without_credentials(stack.rstrip())


def _without_credentials(text: str) -> str:
    """Removes what HTTP clients put into errors: headers, and the user info and query of URLs."""

    def cut_url(match: re.Match) -> str:
        word, mark, query = match[0].partition("?")
        start, at, rest = word.rpartition("@")
        word = re.sub(r"//[^/:]*(:.*)?@", "//…@", start + at) + rest
        return word + ("?…" if query and re.search("[/=]", match[0]) else mark + query)

    text = re.sub(r"""(header value:? )b?['"].*""", r"\1…", text)
    text = re.sub(r"\b(Bearer|Basic) (?![a-z]+\b(?![.~+/=-]\w))[\w.~+/=-]{8,}", r"\1 …", text)
    return re.sub(r'[^\s"]+', cut_url, text)


def _make_visible(record: logging.LogRecord) -> bool:
    """Reports quote users' text, which must neither control a terminal nor pass for another report."""
    text = record.getMessage().replace("\n", "\n  ")
    record.msg = re.sub(r"[\x00-\x08\x0b-\x1f\x7f-\x9f]", lambda c: f"\\x{ord(c[0]):02x}", text)
    record.args = ()
    return True


logger.addFilter(_make_visible)


def _start(target: Callable[[], None]) -> threading.Thread:
    thread = threading.Thread(target=target, daemon=True)  # It cannot keep the program alive.
    thread.start()
    return thread


def _join(threads: list[threading.Thread], seconds: float) -> None:
    _wait_until(lambda: not any(thread.is_alive() for thread in threads), seconds)


def _wait_until(is_reached: Callable[[], bool], seconds: float = math.inf) -> bool:
    """It polls, because `Event.wait` takes a lock that a signal handler in this thread needs too."""
    deadline = time.monotonic() + seconds
    while not is_reached() and time.monotonic() < deadline:
        time.sleep(TICK_SECONDS)
    return is_reached()


# ------------------------------------------------------------------------------------------- steps


class StepQueue(Queue):
    """A queue whose handlers get a StepJob.

    Whenever a job goes on, its handler runs from the start, and each stored step returns its result
    at once. So use each name once in a job, and keep side effects, clocks and chance inside steps.
    The handler cannot be `async def`, but the function of a step can. The options `handler_ms`,
    `tries` and `backoff_ms` of `work` apply to each step that does not have its own.
    """

    def send(self, id: str, event: str, data: Any = None, *, event_id: str | None = None) -> None:
        """Stores an event for a job. The job ignores a further one with the same `event_id`."""
        body = {"id": id, "event": event, "data": _copy_of(data), "event_id": event_id}
        self._nodes.write("/send", body)

    def steps(self, id: str) -> list[dict]:
        """Lists a job's steps, each with its `name`, `kind`, `state`, and `result` or `error`.

        The functions that are failing come last, and have the number of their `tries`.
        """
        answer = self._nodes.call("GET", "/steps", query={"id": id})
        return _readable(answer["steps"]) + answer.get("failing", [])

    def _create_worker(self, name: str, handler: Callable, *options: Any) -> _Worker:
        if inspect.iscoroutinefunction(handler):
            raise TypeError("a handler with steps cannot be async def, but a step's function can")
        return _StepWorker(self._name, self._nodes, name, handler, *options)


class RunningStep:
    """What the function of a step gets. Give `key` to other systems as an idempotency key."""

    def __init__(self, key: str, record: str, emit: Callable[[Any], None]):
        self.key = key
        self._emit = emit
        self._record = record
        self._appends: list[dict] = []
        self._has_returned = False

    def emit(self, value: Any) -> None:
        """Adds a JSON value of up to 256 KiB to the job's output. It is stored before the step's outcome."""
        if self._has_returned:
            raise RuntimeError("emit was called after its step had returned, so nothing is written")
        self._emit(value)

    def attach(self, *appends: dict) -> None:
        """Writes these exactly once, together with the step's result.

        Each is what a queue's `prepare` returns, or an append such as {"stream": …, "values": […]}.
        A job whose id is taken is left out.
        """
        if self._has_returned:
            raise RuntimeError("attach was called after its step had returned, so nothing is written")
        for append in _copy_of(appends):
            if "job" in append and append["stream"] == self._record:
                raise PermanentFailure("a job cannot attach a job with its own id. Use job.restart")
            # A write names each stream only once.
            earlier = next((each for each in self._appends if each["stream"] == append["stream"]), {})
            if "values" in earlier and append.keys() == {"stream", "values"}:
                earlier["values"] += append["values"]
            elif not ("job" in earlier and "job" in append):
                self._appends.append(append)


class Received(NamedTuple):
    """The event that has ended a wait."""

    event: str
    data: Any


class StepJob(Job):
    """What a handler of a StepQueue gets. Its calls run one at a time.

    If a call must wait, or if a step is to be tried again, the run ends with an exception that
    `except Exception` does not catch. `finally` blocks do run then, but they cannot begin a step.
    """

    def __init__(self, claimed: dict, report: Callable[[Any], None], attempt: _StepTry):
        super().__init__(claimed, report, attempt.output)
        self._try = attempt

    def emit(self, value: Any) -> NoReturn:
        raise PermanentFailure("a handler with steps would emit again in each run. Use the emit of a step")

    def step(
        self,
        name: str,
        run: Callable[[RunningStep], Any],
        *,
        tries: int | None = None,
        backoff_ms: int | None = None,
        handler_ms: float | None = None,
    ) -> Any:
        """Calls `run` unless its result is stored. Raises StepFailed if it has failed for good."""
        return self._try.take(
            "step", name, lambda: self._try.run_function(name, run, tries, backoff_ms, handler_ms)
        )

    def sleep(self, name: str, *, after_ms: float | None = None, at: datetime | None = None) -> None:
        """Waits without a worker, by the time of the cluster."""
        if (after_ms is None) == (at is None):
            raise TypeError("sleep takes either after_ms or at")
        self._try.take("sleep", name, lambda: self._try.begin_wait(name, _due_of(after_ms, at)))

    def wait_for(
        self,
        name: str,
        events: str | Iterable[str],
        *,
        after_ms: float | None = None,
        at: datetime | None = None,
    ) -> Received | None:
        """Waits for one of the events. Returns None if the time is up first."""
        wait = {"events": [events] if isinstance(events, str) else list(events)}
        wait.update(_due_of(after_ms, at))
        result = self._try.take("waitFor", name, lambda: self._try.begin_wait(name, wait))
        return result and Received(result["event"], result.get("data"))

    def call(self, name: str, queue: Queue | str, value: Any, **options: Any) -> Any:
        """Adds a child job, and returns its result. Raises StepFailed unless the child succeeds.

        The options are those of `add`, without `unique`. The child's headers are added to this job's.
        Unless it has a sequence, it inherits this job's tenant and priority. If this job is cancelled,
        so is the child, unless it has detached=True. With relay=True, its output is added to this job's.
        """
        child = {**_new_job(value, options), "queue": _name_of(queue)}
        if self.headers and isinstance(own := child.get("headers", {}), dict):
            child["headers"] = {**self.headers, **own}
        if options.get("relay"):
            self._try.output.emitters.add(name)
        return self._try.take("call", name, lambda: self._try.call_children("call", name, [{"job": child}]))

    def call_all(
        self,
        name: str,
        queue: Queue | str,
        values: Iterable[Any],
        options: Callable[[Any], dict] | None = None,
        *,
        settled: bool = False,
        fail_fast: bool = False,
        **common: Any,
    ) -> list:
        """Adds a child for each value, waits until all have ended, and returns their results in order.

        The options of `call` apply to all children, and `options` returns further ones for a value.
        If a child fails, this raises StepFailed, or with `settled`, has that in the child's place in
        the list. With `fail_fast`, the first failure cancels the other children.
        """
        if isinstance(values, (str, dict)):
            raise TypeError("call_all takes a list of values")
        jobs = [_new_job(value, {**common, **(options(value) if options else {})}) for value in values]
        # The library computes the same digest, so this must never change.
        digest = hashlib.sha256(_encode_like_javascript([job["value"] for job in jobs])).hexdigest()[:16]
        call = {"queue": _name_of(queue), "of": len(jobs), "digest": digest, "fail_fast": fail_fast}
        if settled:
            call["settled"] = True
        add = functools.partial(self._try.call_all, name, call, jobs)
        try:
            return self._try.take("callAll", name, begin=add, resume=add)
        except StepFailed:
            outcomes = settled and self._try.history.find(name).get("outcomes")
            if not outcomes:  # If some children could not be added, the step as a whole has failed.
                raise
        return [
            StepFailed(name, **each["error"]) if "error" in each else each.get("result") for each in outcomes
        ]

    def restart(self, value: Any) -> None:
        """Use it as `return job.restart(value)`, so that a job that loops forever does not fill up.

        The job begins anew, with its id, this value, no steps, and the events that it has not got.
        """
        self._try.plan_restart(_copy_result(value))


def _name_of(queue: Queue | str) -> str:
    return queue if isinstance(queue, str) else queue._name


def _encode_like_javascript(value: Any) -> bytes:
    """JSON.stringify spells floats differently, and puts the keys that are array indexes first."""

    def rank(key: str) -> int:
        return min(int(key), 2**32 - 1) if re.fullmatch("0|[1-9][0-9]{0,9}", key) else 2**32 - 1

    if isinstance(value, list):
        return b"[%b]" % b",".join(map(_encode_like_javascript, value))
    if isinstance(value, dict):
        keys = sorted(value, key=rank)
        return b"{%b}" % b",".join(_encode(key) + b":" + _encode_like_javascript(value[key]) for key in keys)
    if not isinstance(value, float):
        return _encode(value)
    if value == 0 or 1e-6 <= abs(value) < 1e21:
        return format(Decimal(repr(value or 0)), "f").removesuffix(".0").encode()
    return repr(value).replace("e-0", "e-").encode()


def _due_of(after_ms: float | None, at: datetime | None) -> dict:
    return {
        "after_ms": None if after_ms is None else math.ceil(max(after_ms, 0)),
        "at": _format_time(at) if isinstance(at, datetime) else at,
    }


def _is_step_name(name: Any) -> bool:
    is_text = isinstance(name, str) and not re.search(r"[\0-\x1f\x7f-\x9f\ud800-\udfff]", name)
    return is_text and 0 < len(name.encode()) <= 255


def _step_key(queue: str, id: str, added_at: str, name: str) -> str:
    """The library computes the same key, so this must never change."""
    added_ms = round(1000 * datetime.fromisoformat(added_at.replace("Z", "+00:00")).timestamp())
    return hashlib.sha256(_encode([queue, id, added_ms, name])).hexdigest()[:32]


class _History(NamedTuple):
    """A job's steps as of `count` messages. They are kept as JSON, so that each run gets fresh copies."""

    steps: dict[str, bytes] = {}
    count: int = 0
    offset: str | None = None

    def find(self, name: str) -> dict:
        return json.loads(self.steps.get(name, b"{}"))

    def apply(self, answer: dict) -> _History:
        known = self.steps if answer.get("is_partial") else {}
        changed = {step["name"]: _encode(step) for step in _readable(answer["steps"])}
        return _History({**known, **changed}, answer["count"], answer.get("offset"))


class _HistoryCache:
    """The histories of recent jobs. The nodes tell by its offset if one is of an earlier job with that id."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        # Oldest first, and each with its size.
        self.entries: collections.OrderedDict[tuple, tuple[_History, int]] = collections.OrderedDict()
        self.size = 0

    def take(self, key: tuple) -> _History:
        with self.lock:
            history, size = self.entries.pop(key, (_History(), 0))
            self.size -= size
        return history

    def keep(self, key: tuple, history: _History) -> None:
        # Python needs up to 400 bytes for each entry of a dict, besides the JSON.
        size = 400 * (len(history.steps) + 1) + sum(map(len, history.steps.values()))
        with self.lock:
            self.size += size - self.entries.pop(key, (None, 0))[1]
            self.entries[key] = (history, size)
            while self.size > MAX_CACHE_BYTES:
                _, (_, oldest_size) = self.entries.popitem(last=False)
                self.size -= oldest_size


class _StepWorker(_Worker):
    def __init__(self, queue: str, *arguments: Any):
        super().__init__(*arguments)
        self.queue = queue
        self.histories = _HistoryCache()

    def _create_try(self, claimed: dict) -> _Try:
        return _StepTry(self, claimed)

    def _claim(self) -> Any:
        body = {"worker": self.name, "declare": False, "steps": True}
        return self._ask("POST", "/claim", body, wait=CLAIM_SECONDS)


class _RunEnded(BaseException):
    """Unwinds a handler whose run is over. The try ends in the same way if the handler catches it."""


class _GiveBack(Exception):
    """Ends a run with this call, which uses no try."""

    def __init__(self, route: str = "/release", **fields: Any):
        super().__init__("the job is given back")
        self.route = route
        self.fields = fields


class _FunctionTry(NamedTuple):
    """One try of a step's function. Its `number` counts from 1, and `tries` is 0 if there is no limit."""

    name: str
    number: int
    tries: int
    backoff_ms: int | None
    began_at: float

    def is_final(self, error: BaseException) -> bool:
        if isinstance(error, RetryLater) and error.hold:
            return False
        return isinstance(error, PermanentFailure) or 0 < self.tries <= self.number

    def measure_ms(self) -> int:
        return round(1000 * (time.monotonic() - self.began_at))

    def describe_failure(self, error: BaseException) -> dict:
        failed = {**_summarize(error), "try": self.number}
        if self.is_final(error):
            failed["last"] = True
        elif isinstance(error, RetryLater):
            failed["retry_after_ms"] = error.after_ms
        else:
            failed["backoff_ms"] = self.backoff_ms
        return {"name": self.name, "ms": self.measure_ms(), "failed": failed}


class _StepTry(_Try):
    """One run of a handler with steps. The nodes derive the steps, and it looks them up by name."""

    # Another try could not store the step either.
    PERMANENT_CODES = (
        "BATCH_TOO_LARGE",
        "BODY_TOO_LARGE",
        "JOB_INVALID",
        "JSON_UNREADABLE",
        "PARAMETER_INVALID",
        "STREAM_FULL",
        "STREAM_NAME_INVALID",
    )
    # If a write has children or attachments, these are about them, so only their step fails.
    CONFLICT_CODES = ("OFFSET_CONFLICT", "STREAM_CLOSED", "STREAM_CONFLICT", "TIMER_NOT_PENDING")
    REFUSAL_CODES = (*CONFLICT_CODES, "BATCH_TOO_LARGE", "BODY_TOO_LARGE", "JOB_INVALID")

    def __init__(self, worker: _StepWorker, claimed: dict):
        super().__init__(worker, claimed)
        self.job = StepJob(claimed, self._note_progress, self)
        self.queue = worker.queue
        self.record: str = claimed.get("record", claimed["id"])
        self.has_steps = "has_steps" in claimed
        self.tries: int = claimed["tries"]
        self.follows_failure = claimed["failures"] > 0
        self.cache_key = (worker.nodes.log_id, self.record)
        self.history = _History()
        # The functions that have failed and have no outcome yet, and when the nodes said so.
        self.failing: dict[str, dict] = {}
        self.read_at = time.monotonic()
        # The names that the handler has used, and the stored ones that its replay has yet to reach.
        self.names: set[str] = set()
        self.unreplayed: set[str] = set()
        # The function that is running. It stays here if the run ends with its failure or its timeout.
        self.function: _FunctionTry | None = None
        # A final failure is stored only if the handler goes on, so that a replay can repeat the step.
        # If the job dies of it instead, the last try is stored, so that the job's listing shows it.
        self.unstored: dict | None = None
        self.last_try: dict | None = None
        # What the functions that have failed for good in this run have raised.
        self.raised: dict[str, BaseException] = {}
        self.restart: dict | None = None
        self.ending: BaseException | None = None
        self.turn = threading.Lock()

    def _handle(self) -> Any:
        try:
            if self.has_steps:
                self.history = self.worker.histories.take(self.cache_key)
                with self._ending_on_error():
                    self._read_steps()
                self.unreplayed = set(self.history.steps)
                failed_tries = sum(step["tries"] for step in self.failing.values())
                self.job.failures = max(self.job.failures, failed_tries)
            result = super()._handle()
            self._check_running()
            self._store_failure()
            return result
        except BaseException as error:
            if self.ending:
                raise self.ending from self.ending.__cause__
            if isinstance(error, StepFailed) and error.step in self.raised:
                # The job's attempts then show where the step's own error was raised.
                error.__cause__ = self.raised[error.step]
            if self.unstored and not isinstance(error, PermanentFailure):
                # Another try would run the step that has failed for good.
                raise PermanentFailure(_message_of(error) or type(error).__name__) from error
            raise

    def _send_progress(self) -> None:
        """A replay passes through the progress of earlier runs, so only its last value is published."""
        if not self.unreplayed or self.has_ended.is_set():
            super()._send_progress()

    def _complete(self, **fields: Any) -> None:
        self.worker.histories.take(self.cache_key)
        # A deploy or another language can leave waits whose events this handler has not got.
        unused = map(self.history.find, self.history.steps.keys() - self.names)
        if unread := [step["name"] for step in unused if step["kind"] == "waitFor"]:
            fields["unread"] = unread
        if self.restart:
            return self._send_restart({**self.restart, "count": self.history.count, **fields})
        super()._complete(**fields)
        if self.history.count and (events := self._read_status().get("unread_events")):
            names = ", ".join(sorted({each["event"] for each in events}))
            logger.warning("the job %s has ended with unread events: %s", self.job.id, names)

    def _send_restart(self, restart: dict) -> None:
        try:
            self._send("/restart", restart)
        except (QueueError, RecursionError) as error:
            if isinstance(error, Unavailable) or getattr(error, "code", None) == "LEASE_LOST":
                raise
            self._fail(PermanentFailure(f"the job cannot restart: {error}"))

    def _fail(self, error: BaseException, prefix: str = "", **options: Any) -> None:
        if isinstance(error, _GiveBack):
            self._send(error.route, error.fields)
        elif self.function and not isinstance(error, PermanentFailure):
            self._fail_function(self.function, error)
        else:
            if self.last_try:
                with contextlib.suppress(QueueError):  # The job must die even if its steps are full.
                    self._send("/step", self.last_try)
            super()._fail(error)

    def _fail_function(self, function: _FunctionTry, error: BaseException) -> None:
        """Stores the failed try, and lets the job rest until the next one."""
        fail = functools.partial(super()._fail, prefix=f"the step {function.name} has failed: ", tries=0)
        if self.job.aborted.is_set() and isinstance(error, TimeoutError):
            error = TimeoutError("its function took longer than its handler_ms")
        is_endless = function.tries == 0 and function.number > 1 and self.history.count >= LONG_JOB_MESSAGES
        if is_endless or (isinstance(error, RetryLater) and error.hold):
            return fail(error)
        try:
            self._send("/step", function.describe_failure(error))
            self._read_steps()
        except QueueError as refusal:
            if refusal.code not in self.PERMANENT_CODES:
                raise
            return fail(PermanentFailure(str(refusal)))
        fail(error, retry_after_ms=self._compute_rest_ms(function.name))

    def _compute_rest_ms(self, name: str) -> int:
        passed_ms = 1000 * (time.monotonic() - self.read_at)
        return max(0, math.ceil(self.failing.get(name, {}).get("retry_in_ms", 0) - passed_ms))

    def take(
        self, kind: str, name: str, begin: Callable[[], dict], resume: Callable[[dict], dict] | None = None
    ) -> Any:
        """Returns the outcome of a step. It calls `begin` if that is not stored yet, or else `resume`."""
        if _is_in_event_loop() or not self.turn.acquire(blocking=False):
            self._refuse(f"the step {name} was begun inside a step, beside one, or in a coroutine")
        try:
            step = self._find(kind, name)
            if not step:
                self.unreplayed.clear()
                step = begin()
            elif resume:
                step = resume(step)
        finally:
            self.turn.release()
        if step["state"] == "waiting":
            self._park(step)
        self.unreplayed.discard(name)
        if step["state"] == "done":
            return step.get("result")
        if not step.get("is_final"):
            # A child may be replayed before its failure is stored, so that names what has been read.
            details = step.get("unstored", {"count": self.history.count})
            self.unstored = {"name": name, "error": step["error"], **details}
        raise StepFailed(name, step["error"]["name"], step["error"]["message"])

    def _find(self, kind: str, name: str) -> dict:
        self._check_running()
        if not _is_step_name(name):
            self._refuse(f"a step needs a name of 1 to 255 bytes and no control characters: {name!r}")
        if name in self.names:
            self._refuse(f"two steps have the name {name}. In a loop, put the item's id into it")
        self.names.add(name)
        self._store_failure()
        step = self.history.find(name)
        if step and step["kind"] != kind:
            self._refuse(f"{name} was stored as a {step['kind']}, and is now a {kind}. Rename it")
        if not step and self.worker.stop.is_set():
            self._end(_GiveBack())
        return step

    def run_function(
        self, name: str, run: Callable, tries: int | None, backoff_ms: int | None, handler_ms: float | None
    ) -> dict:
        tries = self.tries if tries is None else tries
        failing = self.failing.get(name, {"tries": 0})
        # A timeout ends its run, so after that of the last try, this run raises StepFailed.
        if self.follows_failure and 0 < tries <= failing["tries"]:
            return _failed_step(failing["error"])
        if rest_ms := self._compute_rest_ms(name):
            error = str(StepFailed(name, failing["error"]["name"], failing["error"]["message"]))
            self._end(_GiveBack("/fail", error=error, tries=0, retry_after_ms=rest_ms, again=True))
        function = _FunctionTry(name, failing["tries"] + 1, tries, backoff_ms, time.monotonic())
        self.deadline = function.began_at + (self.worker.timeout if handler_ms is None else handler_ms / 1000)
        try:
            return {"state": "done", "result": self._perform(function, run)}
        except BaseException as error:
            self._check_running()
            self.deadline = time.monotonic() + self.worker.timeout
            if not function.is_final(error):
                self.function = function
                self._end(error)
            self.function = None
            logger.warning("the step %s of the job %s has failed:%s", name, self.job.id, _stack_of(error))
            self.last_try = function.describe_failure(error)
            self.raised[name] = error
            return _failed_step(_summarize(error), ms=function.measure_ms())

    def _perform(self, function: _FunctionTry, run: Callable[[RunningStep], Any]) -> Any:
        """Calls the function, and stores its result and its attachments."""
        key = _step_key(self.queue, self.job.id, self.job.added_at, function.name)
        emit = functools.partial(self._emit, function.name)
        step = RunningStep(key, _format_record_name(self.queue, self.record), emit)
        self.function = function
        self.output.reset(function.name)
        try:
            result = self._resolve(run(step))
        finally:
            step._has_returned = True
            with self._ending_on_error():
                self._flush_output()
        self._check_running()
        self.function = None
        self.deadline = time.monotonic() + self.worker.timeout
        if len(_encode(result)) > MAX_STEP_BYTES:
            raise PermanentFailure("its result has over 1 MiB. Return a reference to the data")
        entry = {"name": function.name, "result": result, "ms": function.measure_ms()}
        appends = step._appends
        while True:
            try:
                self._store({**entry, "appends": appends} if appends else entry)
                return result
            except QueueError as error:
                if error.code not in self.CONFLICT_CODES:
                    raise PermanentFailure(f"its attachments were refused: {error}") from error
                others = [each for each in appends if "job" not in each or each["stream"] != error.stream]
                if error.code != "OFFSET_CONFLICT" or len(others) == len(appends):
                    raise
                appends = others

    def _emit(self, step: str, value: Any) -> None:
        if not self.job.aborted.is_set():
            self.output.emit(value, step)

    def begin_wait(self, name: str, *requests: dict) -> dict:
        """The wait may end at once, for example because its event has come early."""
        for request in requests:
            self._store({"name": name, **request})
        with self._ending_on_error():
            self._read_steps()
        return self.history.find(name)

    def call_children(self, kind: str, name: str, requests: list[dict]) -> dict:
        try:
            return self.begin_wait(name, *requests)
        except QueueError as error:
            if error.code != "OFFSET_CONFLICT":
                return _failed_step(_summarize(error), kind=kind)
            reason = f"{error.stream} exists already. Give the child another id, or none"
            return _failed_step({"name": "JobExists", "message": reason}, kind=kind)

    def call_all(self, name: str, call: dict, jobs: list[dict], stored: dict | None = None) -> dict:
        """A long list takes several writes, so after a crash the `stored` step can lack some children."""
        compared = ("of", "digest", "queue") if jobs else ("of",)
        if stored and any(stored.get(key, call[key]) != call[key] for key in compared):
            self._refuse(f"{name} was stored with another queue or other values. Compute them in a step")
        added = len(stored.get("jobs", ())) if stored else 0
        if stored and (stored["state"] != "waiting" or added == len(jobs)):
            return stored
        for index, job in enumerate(jobs):
            if flaw := _find_flaw(call["queue"], {key: job[key] for key in job if key != "detached"}):
                error = QueueError("JOB_INVALID", f"the child at index {index}: {flaw}")
                return _failed_step(_summarize(error), kind="callAll")
        streams_per_job = 2 if any("sequence" in job for job in jobs) else 1
        requests = []
        for batch in list(_batches_of(jobs[added:], MAX_STEP_STREAMS // streams_per_job)) or [[]]:
            requests.append({"all": {**call, "jobs": batch, "from": added}})
            added += len(batch)
        step = self.call_children("callAll", name, requests)
        if call["fail_fast"] and "unstored" in step and self.begin_wait(name):
            # Earlier requests have added children, and storing the refusal cancels them.
            remedy = ". No replay undoes the cancellations of fail_fast, so add the parent as a new job"
            step["error"]["message"] += remedy
            return self.begin_wait(name, {"error": step["error"], "kind": "callAll"})
        return step

    def plan_restart(self, value: Any) -> None:
        if self.turn.locked():
            self._refuse("restart was called inside a step, which later runs skip. Let the handler call it")
        self.restart = {"value": value}

    def _park(self, step: dict) -> NoReturn:
        """The oldest wait for an event takes it, so a wait that a deploy has renamed would hang."""
        for name in itertools.takewhile(lambda each: each != step["name"], self.history.steps):
            if name not in self.names and _events_of(self.history.find(name)) & _events_of(step):
                self._refuse(
                    f"{step['name']} would wait for an event that goes to the stored wait "
                    f"{name}. If you have renamed that wait, restore its name"
                )
        self._end(_GiveBack(park=self.history.count + step.get("missing", 1)))

    def _read_steps(self) -> None:
        query = {"id": self.record, "consistency": "linearizable"}
        if self.history.offset:
            query["after"] = self.history.offset
        answer = self.worker.nodes.call("GET", "/steps", query=query, retry_for=600)
        self.read_at = time.monotonic()
        self.failing = {step["name"]: step for step in answer.get("failing", ())}
        self.output.emitters.update(answer.get("emitters", ()))
        self.history = self.history.apply(answer)
        self.worker.histories.keep(self.cache_key, self.history)

    def _store_failure(self) -> None:
        if self.unstored:
            self.output.reset(self.unstored["name"])
            with self._ending_on_error():
                self._flush_output()
            self._store(self.unstored)
            self.unstored = self.last_try = None

    def _store(self, step: dict) -> None:
        """Raises a QueueError only if the step's children or attachments are refused."""
        with self._ending_on_error(self.REFUSAL_CODES if step.keys() & {"job", "all", "appends"} else ()):
            self._renew("/step", step, retry_for=600)
        self._check_running()
        self.deadline = time.monotonic() + self.worker.timeout

    @contextlib.contextmanager
    def _ending_on_error(self, passed_codes: tuple = ()) -> Iterator[None]:
        """The handler must not take the worker's own trouble for the failure of a step."""
        try:
            yield
        except RecursionError as error:  # The request is one level deeper than the result.
            self._end(_unstorable(error))
        except QueueError as error:
            if error.code in passed_codes:
                raise
            if error.code in ("LEASE_LOST", "JOB_NOT_FOUND"):
                self.job.aborted.set()
                self._end(_GiveBack())
            self._end(PermanentFailure(str(error)) if error.code in self.PERMANENT_CODES else error)

    def _check_running(self) -> None:
        if self.ending or self.job.aborted.is_set():
            self._end(_GiveBack())

    def _refuse(self, reason: str) -> NoReturn:
        self._end(PermanentFailure(reason))

    def _end(self, ending: BaseException) -> NoReturn:
        """The first ending counts."""
        self.ending = self.ending or ending
        raise _RunEnded()


def _events_of(step: dict) -> set[str]:
    """The events that a step awaits, or the one that it has taken."""
    if step["state"] == "waiting":
        return set(step.get("events", ()))
    return {step["result"]["event"]} if step["kind"] == "waitFor" and "result" in step else set()


def _summarize(error: BaseException) -> dict:
    """The error is cut here, so that the first run gets it as later ones will."""
    return {"name": type(error).__name__[:60], "message": _message_of(error)[:600]}


def _failed_step(error: dict, **unstored: Any) -> dict:
    return {"state": "failed", "error": error, "unstored": unstored}


# -------------------------------------------------------------------------------------- coroutines


class _EventLoop:
    """Runs all coroutines of a worker, so that they can share locks and connection pools.

    It starts with the first of them, in a thread of its own.
    """

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.thread: threading.Thread | None = None

    def run(self, coroutine: Coroutine, aborted: threading.Event) -> Any:
        """Runs it with a copy of this thread's context variables, and waits for its outcome."""
        with self.lock:
            if not self.thread:
                self.loop = asyncio.new_event_loop()
                self.closing = self.loop.create_future()
                self.thread = _start(self._serve)
        ended = asyncio.run_coroutine_threadsafe(_run_task(coroutine, aborted), self.loop)
        return ended.result().result()

    def close(self) -> None:
        """The tasks that handlers have left behind are cancelled, and get a second to clean up."""
        if self.thread:
            self.loop.call_soon_threadsafe(self.closing.set_result, None)
            _join([self.thread], 1)

    def _serve(self) -> None:
        while not self.closing.done():
            with contextlib.suppress(BaseException):  # A task's sys.exit() interrupts the loop.
                self.loop.run_until_complete(self.closing)
        with contextlib.closing(self.loop):
            if tasks := asyncio.all_tasks(self.loop):
                for task in tasks:
                    task.cancel()
                self.loop.run_until_complete(asyncio.wait(tasks))
            self.loop.run_until_complete(self.loop.shutdown_asyncgens())


async def _run_task(coroutine: Coroutine, aborted: threading.Event) -> asyncio.Task:
    """Returns the task once it has ended. Its `finally` blocks may go on after a cancellation."""
    task = asyncio.create_task(coroutine)
    while not task.done() and not aborted.is_set():
        await asyncio.wait([task], timeout=TICK_SECONDS)
    if task.cancel():
        await asyncio.wait([task])
    return task


async def _await_result(returned: Awaitable) -> Any:
    """A coroutine can return another awaitable, as it does behind some decorators."""
    while inspect.isawaitable(returned):
        returned = await returned
        if isinstance(returned, concurrent.futures.Future):
            returned = asyncio.wrap_future(returned)
    return _copy_result(returned)


def _is_in_event_loop() -> bool:
    try:
        return asyncio.get_running_loop().is_running()
    except RuntimeError:
        return False


# ------------------------------------------------------------------------------- signals and forks


class _Process:
    """Lets a signal stop all workers of this process, and keeps forked children out of their work."""

    SIGNALS = (signal.SIGTERM, signal.SIGINT)

    def __init__(self) -> None:
        self.workers: set[_Worker] = set()
        # What the signals did before a worker took them over.
        self.earlier_handlers: dict[int, Any] = {}
        self.is_signalled = False
        self.forking = threading.local()

    @contextlib.contextmanager
    def running(self, worker: _Worker) -> Iterator[None]:
        """After a signal, the main thread waits for all workers, since its end may end them too."""
        self.workers.add(worker)
        if self.is_signalled:
            worker.stop.set()
        try:
            yield
            if self.is_signalled and _is_main_thread():
                _wait_until(lambda: self.workers == {worker})
        finally:
            self.workers.discard(worker)
            if _is_main_thread():
                self.is_signalled = False

    @contextlib.contextmanager
    def stopping_on_signals(self) -> Iterator[None]:
        """Afterwards the signals have their earlier effect, so a second Ctrl-C ends the program."""
        if not _is_main_thread():
            yield
            return
        self.earlier_handlers = {each: signal.getsignal(each) for each in self.SIGNALS}
        try:
            for each in self.SIGNALS:
                signal.signal(each, self._stop_workers)
            yield
        finally:
            self._restore_handlers()

    def _stop_workers(self, *_: Any) -> None:
        if not self.is_signalled:
            self.is_signalled = True
            for worker in list(self.workers):
                worker.stop.set()

    def _restore_handlers(self) -> None:
        for each, handler in self.earlier_handlers.items():
            signal.signal(each, handler or signal.SIG_DFL)
        self.earlier_handlers = {}

    def block_signals(self) -> None:
        """A signal for a new child must wait until the child has the earlier handlers back."""
        self.forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, self.SIGNALS)

    def unblock_signals(self) -> None:
        signal.pthread_sigmask(signal.SIG_SETMASK, self.forking.mask)

    def reset_in_child(self) -> None:
        self._restore_handlers()
        self.unblock_signals()
        self.workers.clear()
        self.is_signalled = False
        # A claim that stayed open here could get a job after the parent has gone.
        _connections.drop_inherited()


def _is_main_thread() -> bool:
    return threading.current_thread() is threading.main_thread()


_process = _Process()
if hasattr(os, "register_at_fork"):  # Windows cannot fork.
    os.register_at_fork(
        before=_process.block_signals,
        after_in_parent=_process.unblock_signals,
        after_in_child=_process.reset_in_child,
    )


# --------------------------------------------------------------------------------------- the nodes


class _Nodes:
    """Sends each call to one node, and moves to another if that one fails or says that it is sick."""

    def __init__(self, urls: list[str], path: str, token: str, timeout: float):
        # When each node was last left. Calls go to the one for which that is longest ago.
        self.left_at = {url: -math.inf for url in urls}
        self.path = path
        self.token = token
        self.timeout = timeout
        # The log's Lamport time after the latest write, and the wall time at which that was sent.
        self.last_write = ("0", -math.inf)
        self.log_id: str | None = None
        self.warned_at = -math.inf
        self.headers = {"Content-Type": "application/json", "User-Agent": f"distributed-log/{VERSION}"}
        if token:
            self.headers["Authorization"] = f"Bearer {token}"

    def write(self, route: str, body: dict) -> Any:
        """All attempts have the same key, so the write is made only once, whichever nodes get it."""
        return self.call("POST", route, body, key=uuid.uuid4().hex)

    def call(
        self,
        method: str,
        route: str,
        body: dict | None = None,
        *,
        query: dict | None = None,
        key: str | None = None,
        wait: float | None = None,
        attempt: float = ATTEMPT_SECONDS,
        retry_for: float | None = None,
    ) -> Any:
        """Returns the parsed answer. `wait` is how long the node may wait for a job or its end."""
        data = None if body is None else _encode(body)
        if data and len(data) > MAX_REQUEST_BYTES:
            raise QueueError("BODY_TOO_LARGE", f"{len(data)} bytes are more than the 4 MiB of a call")
        headers = {**self.headers, "Idempotency-Key": key} if key else self.headers
        since, wrote_at = self.last_write
        if key and time.time() - wrote_at < KEY_SECONDS and (retry_for or self.timeout <= KEY_SECONDS):
            # Nodes forget a key of this shape after ten minutes, and then refuse a repeat by its time.
            headers = {**self.headers, "Idempotency-Key": f"~1~{key}:1", "Key-Since": since}
        is_first_attempt = True
        omitted = None
        deadline = time.monotonic() + (self.timeout if retry_for is None else retry_for)
        has_spare_attempt = retry_for is None
        # These use the wall clock, because the monotonic one may stand still while the machine sleeps.
        key_ends_at = time.time() + KEY_SECONDS
        due_at = math.inf
        while True:
            if key and time.time() > max(due_at, key_ends_at):
                # After a long sleep, a node that has forgotten any keys must refuse an unknown one.
                headers = {"Key-Since": "0", **headers}
            url = min(self.left_at, key=self.left_at.__getitem__)
            timeout_ms = math.ceil(1000 * (attempt if wait is None else wait))
            target = f"{self.path}{route}?{urlencode({**(query or {}), 'timeout': timeout_ms})}"
            seconds = attempt + (wait or 0.5)
            due_at = time.time() + seconds + 1
            sent = {name: value for name, value in headers.items() if name != omitted}
            try:
                return self._send(url, method, target, data, sent, seconds)
            except Unavailable as error:
                is_first_attempt = False
                omitted = None
                self._leave(url, str(error), time.monotonic())
                if time.monotonic() >= deadline:
                    # An attempt that ends this late has slept, and no node is to blame for that.
                    if not (has_spare_attempt and time.time() > due_at):
                        raise
                    has_spare_attempt = False
                if isinstance(error.__cause__, socket.timeout):  # The network may simply be slow.
                    attempt = min(1.5 * attempt, 30)
                time.sleep(TICK_SECONDS)
            except QueueError as error:
                if not (is_first_attempt and error.code in ("KEY_EXPIRED", "LAMPORT_TIME_ABSURD")):
                    raise
                # Only the time of the latest write was refused. One attempt alone cannot be doubled.
                omitted = "Key-Since"
                is_first_attempt = False

    def _send(
        self, url: str, method: str, target: str, data: bytes | None, headers: dict, timeout: float
    ) -> Any:
        sent_at = time.time()
        try:
            with _connections.borrow(url, timeout) as connection:
                connection.request(method, urlsplit(url).path + target, data, headers)
                response = connection.getresponse()
                text = response.read()
            self.log_id = response.getheader("Log-Id") or self.log_id
            if sickness := response.getheader("Node-Sick"):
                # A sick node still works, so it goes before those that have failed in the last minute.
                self._leave(url, sickness, time.monotonic() - 60)
            warning = response.getheader("Log-Warning")
            if warning and time.monotonic() > self.warned_at + 60:
                self.warned_at = time.monotonic()
                logger.warning("%s: %s", self.path, warning)
            if response.status < 300:
                _check_format(response.getheader("Log-Format"))
                if "Idempotency-Key" in headers and (since := response.getheader("Lamport-Time")):
                    self.last_write = (since, sent_at)
                return None if response.status == 204 else _decode(text.decode(errors="replace"))
        except (OSError, http.client.HTTPException, ValueError) as error:
            raise Unavailable("NO_ANSWER", f"{type(error).__name__}: {error}") from error
        raise _error_of(response.status, text, self.token)

    def _leave(self, url: str, reason: str, at: float) -> None:
        if at > self.left_at[url] + 10:  # An outage is reported only once.
            logger.warning("%s: %s; trying the other nodes first", url, reason)
        self.left_at[url] = max(self.left_at[url], at)


def _check_format(log_format: str | None) -> None:
    """A node names its log format when a worker declares its queue, which is before any claim."""
    if log_format is not None and int(log_format) < REQUIRED_FORMAT:
        raise QueueError(
            "FORMAT_TOO_OLD",
            f"the cluster is too old for this file, which needs log format {REQUIRED_FORMAT}. "
            'Update all nodes, and run "distributed-log upgrade" first',
        )


def _error_of(status: int, text: bytes, token: str) -> QueueError:
    kind = Unavailable if status >= 500 or status in (408, 429) else QueueError
    try:
        answer = json.loads(text)
        message = f"{answer.get('detail', answer['error'])}. {answer['hint']}"
        return kind(answer["code"], message, answer.get("stream"))
    except (ValueError, LookupError, TypeError):  # A proxy has answered.
        code = "BODY_TOO_LARGE" if status == 413 else f"HTTP_{status}"
        if token:  # Some error pages quote the request.
            text = text.replace(token.encode("latin-1"), b"[token]")
        return kind(code, text[:200].decode(errors="replace"))


# ------------------------------------------------------------------------------------- connections


class _Connections:
    """The connections of this process. Calls that follow each other closely share one."""

    def __init__(self) -> None:
        self.open: set[http.client.HTTPConnection] = set()
        # For each process id and URL, the unused connections and since when they have been so.
        # The id matters because some servers, such as uWSGI, can fork without telling Python.
        self.idle: dict[tuple[int, str], collections.deque] = {}

    @contextlib.contextmanager
    def borrow(self, url: str, timeout: float) -> Iterator[http.client.HTTPConnection]:
        idle = self.idle.setdefault((os.getpid(), url), collections.deque())
        connection = self._take_recent(idle) or self._create(url)
        try:
            connection.timeout = timeout
            if connection.sock:
                connection.sock.settimeout(timeout)
            yield connection
        except BaseException as error:
            self._close(connection)
            if hasattr(error, "verify_code"):  # The trusted authorities may have been updated.
                _load_tls_context.cache_clear()
            raise
        if connection.sock:
            idle.append((connection, time.time()))
        else:  # The response has ended it.
            self._close(connection)

    def close_idle(self) -> None:
        for idle in list(self.idle.values()):
            while connection := self._take_recent(idle):
                self._close(connection)

    def drop_inherited(self) -> None:
        """Closes a forked child's copies. It takes no lock, since a parent's thread may have held it."""
        self.idle.clear()
        while self.open:
            if sock := self.open.pop().sock:
                with contextlib.suppress(OSError):
                    os.close(sock.detach())

    def _take_recent(self, idle: collections.deque) -> http.client.HTTPConnection | None:
        with contextlib.suppress(IndexError):
            while True:
                connection, since = idle.popleft()
                if 0 <= time.time() - since < IDLE_SECONDS:
                    return connection
                self._close(connection)
        return None

    def _create(self, url: str) -> http.client.HTTPConnection:
        scheme, host, *_ = urlsplit(url)
        if scheme == "https":
            connection = http.client.HTTPSConnection(host, context=_tls_context())
        else:
            connection = http.client.HTTPConnection(host)
        self.open.add(connection)
        return connection

    def _close(self, connection: http.client.HTTPConnection) -> None:
        connection.close()
        self.open.discard(connection)


_connections = _Connections()
atexit.register(_connections.close_idle)


def _tls_context() -> Any:
    """Reading the certificate authorities is slow, so it is repeated only if their source changes."""
    import ssl  # Some builds of Python lack it.

    paths = os.environ.get("SSL_CERT_FILE"), os.environ.get("SSL_CERT_DIR")
    # PEP 476 lets a program replace this function.
    return _load_tls_context(ssl._create_default_https_context, paths)


@functools.lru_cache(maxsize=1)
def _load_tls_context(create: Callable[[], Any], _paths: tuple) -> Any:
    return create()


# ---------------------------------------------------------------------------- tokens and addresses


def _trim(text: str) -> str:
    """Removes what a file adds: line ends, and a byte order mark, also one misread as Latin-1."""
    return re.sub(r"^\s*(\ufeff|\xef\xbb\xbf)", "", text).strip()


def _parse_token(text: str) -> str:
    token = _trim(text)
    if re.search(r"[^\t -~\x80-\xff]", token):
        raise ValueError(
            "the token has several lines, or a character that HTTP cannot send. Check token= or "
            "API_TOKEN. If it comes from a file, save that as UTF-8, with nothing but the token"
        )
    return token


def _parse_urls(texts: Iterable[str]) -> list[str]:
    """No message quotes an address, because one may hold a password, or be a misplaced token."""
    urls = [_parse_url(text) for text in texts]
    if not urls or None in urls:
        fault = f"address {urls.index(None) + 1} is not" if urls else "there are none"
        raise ValueError(
            "urls must be addresses such as http://127.0.0.1:8001, without a space, a user name or "
            f"a password, but {fault}. Check urls or DISTRIBUTED_LOG_URLS"
        )
    return [url for url in urls if url]


def _parse_url(text: str) -> str | None:
    """Returns the address without its query, or None if no call could be sent to it."""
    try:
        url = urlsplit(_trim(text))
        has_host = url.hostname and url.hostname.encode("idna") and url.port != 0
    except ValueError:
        return None
    is_sendable = not re.search(r"[\0- \x7f@]", url.netloc) and not re.search(r"[^!-~]", url.path)
    if url.scheme in ("http", "https") and has_host and is_sendable:
        return f"{url.scheme}://{url.netloc}{url.path.rstrip('/')}"
    return None
