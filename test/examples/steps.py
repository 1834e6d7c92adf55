"""Scenarios for python.slow.test.ts, with handlers that have steps."""
import asyncio
import collections
import logging
import sys
import threading
import time

from distributed_log import PermanentFailure, Queue, QueueError, StepFailed, StepQueue

queue = StepQueue(sys.argv[1])
runs = collections.Counter()


def outcomes_of(ids, handler, **options):
    """Works until the jobs have ended, and returns their results or errors."""
    stop = threading.Event()
    outcomes = []

    def collect():
        for id in ids:
            try:
                outcomes.append(queue.result(id))
            except QueueError as error:
                outcomes.append(str(error))
        stop.set()

    threading.Thread(target=collect, daemon=True).start()
    queue.work(handler, stop=stop, backoff_ms=1, **options)
    return outcomes


def counted(name, result=None, failures=0):
    """A function for a step, which fails this many times."""

    def run(_):
        runs[name] += 1
        if runs[name] <= failures:
            raise ValueError(f"{name} has failed")
        return result

    return run


def waits():
    async def double(_):
        await asyncio.sleep(0)
        return 2**64

    def handle(job):
        if job.id != "parent":
            return job.value + 1
        number = job.step("number", double)
        pair = job.step("pair", counted("pair", (1, 2)))
        assert pair == [1, 2]
        try:
            job.sleep("nap", after_ms=20)
        except Exception:
            runs["caught"] += 1
        early = job.wait_for("early", ["go", "stop"], after_ms=60_000)
        late = job.wait_for("late", "go", after_ms=20)
        return [number, early.event, early.data, late, job.call("child", queue, number)]

    queue.add(None, id="parent")
    for _ in range(2):
        queue.send("parent", "go", {"by": "ann"}, event_id="once")
    assert outcomes_of(["parent"], handle) == [[2**64, "go", {"by": "ann"}, None, 2**64 + 1]]
    assert runs == {"pair": 1}, runs
    assert [step["kind"] for step in queue.steps("parent")] == ["step", "step", "sleep", "waitFor", "waitFor", "call"]


def retries():
    def handle(job):
        if job.id == "child":
            raise PermanentFailure("no label")
        job.step("first", counted("first", failures=1))
        job.step("patient", counted("patient", failures=3), tries=4)
        errors = []
        calls = [
            lambda: job.step("hopeless", counted("hopeless", failures=99)),
            lambda: job.call("dead", queue, 1, id="child"),
            lambda: job.call("taken", queue, 1, id="child"),
        ]
        for call in calls:
            try:
                call()
            except StepFailed as error:
                errors.append(error.name)
        job.step("undo", counted("undo", failures=1))
        return errors

    queue.add(None, id="parent")
    assert outcomes_of(["parent"], handle, tries=2) == [["ValueError", "JobDead", "JobExists"]]
    assert runs == {"first": 2, "patient": 4, "hopeless": 2, "undo": 2}, runs


def mistakes():
    def changed(job, before, after):
        runs[job.id] += 1
        if runs[job.id] > 1:
            return after()
        before()
        raise ValueError("the next try runs the changed code")

    def swallow(job):
        for _ in range(2):
            try:
                job.step("a", counted("a"))
            except BaseException:
                pass

    cases = {
        "two steps have the name a": swallow,
        "inside a step": lambda job: job.step("outer", lambda _: job.sleep("inner", after_ms=1)),
        "was stored as a step": lambda job: changed(
            job, lambda: job.step("b", counted("b")), lambda: job.sleep("b", after_ms=1)
        ),
        "restore its name": lambda job: changed(
            job, lambda: job.wait_for("old", "go"), lambda: job.wait_for("new", "go")
        ),
        "cannot be stored": lambda job: job.step("set", lambda _: {1}),
        "over 1 MiB": lambda job: job.step("large", lambda _: "x" * 2**20),
    }
    ids = [queue.add(text).id for text in cases]
    queue.send(ids[3], "go")
    for text, outcome in zip(cases, outcomes_of(ids, lambda job: cases[job.value](job), concurrency=3)):
        assert outcome.startswith("JOB_DEAD") and text in outcome, outcome
    # A failure that kills its job is not stored, so a replay runs the step again.
    assert queue.steps(ids[-1]) == []


def stopping():
    stop = threading.Event()

    def handle(job):
        job.step("first", lambda _: stop.set())
        job.step("second", counted("second"))

    queue.add(None, id="a")
    queue.work(handle, stop=stop)
    assert [step["name"] for step in queue.steps("a")] == ["first"] and not runs
    assert queue.status("a")["state"] == "waiting" and not queue.status("a")["attempts"]

    # A worker without steps would repeat the first one, so it gets no job, and says why.
    stop = threading.Event()
    logger = logging.getLogger("distributed_log")
    logger.addFilter(lambda record: "have stored steps" in record.getMessage() and stop.set())
    Queue("stopping").work(counted("plain"), stop=stop)
    assert not runs


def mixed():
    """Runs the job `é 1` until it waits for the event `library`. The test has the same handler."""
    stop = threading.Event()

    def handle(job):
        if job.id != "é 1":
            return job.value
        job.step("by the library", counted("by the library"))
        job.wait_for("first", "python")
        job.step('by "Python" 🐍', lambda step: step.key)
        job.sleep("nap", after_ms=1)
        job.call("child", queue, 7, id="child")
        job.wait_for("second", "library", after_ms=3_600_000)

    def stop_when_parked():
        while [wait["name"] for wait in queue.status("é 1").get("awaits", [])] != ["second"]:
            time.sleep(0.05)
        stop.set()

    queue.send("é 1", "python")
    threading.Thread(target=stop_when_parked, daemon=True).start()
    queue.work(handle, stop=stop)
    assert not runs


globals()[sys.argv[1]]()
