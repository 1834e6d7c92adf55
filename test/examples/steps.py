"""Scenarios for python.slow.test.ts, with handlers that have steps."""
import asyncio
import collections
import contextlib
import logging
import os
import sys
import threading
import time

import distributed_log
from distributed_log import PermanentFailure, Queue, QueueError, RetryLater, StepFailed, StepQueue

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


def until(is_reached):
    while not is_reached():
        time.sleep(0.02)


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


def backoffs():
    """An event wakes a resting job, which costs its step no try. Only `retry` ends the back-off."""
    failures = []

    def handle(job):
        failures.append(job.failures)
        return job.step("pay", counted("pay", "paid", failures=1), backoff_ms=3_600_000)

    def watch():
        until(lambda: queue.status("a")["state"] == "retrying")
        queue.send("a", "nudge")
        until(lambda: len(failures) == 2 and queue.status("a")["state"] == "retrying")
        seen.extend([queue.status("a"), *queue.steps("a"), runs["pay"]])
        queue._nodes.write("/retry", {"ids": ["a"]})

    seen = []
    queue.add(None, id="a")
    threading.Thread(target=watch, daemon=True).start()
    assert outcomes_of(["a"], handle, tries=2) == ["paid"]
    status, step, count = seen
    assert status["error"] == "the step pay has failed: pay has failed" and len(status["attempts"]) == 1, status
    assert (step["state"], step["tries"], count) == ("retrying", 1, 1) and step["retry_in_ms"] > 60_000, step
    assert failures[:2] == [0, 1], failures


def timeouts():
    def hang(job, step):
        runs["hang"] += 1
        step.attach(queue.prepare(None, id="late"))
        job.aborted.wait()

    def hold(_):
        runs["hold"] += 1
        if runs["hold"] < 3:
            raise RetryLater(1, hold="group")

    def handle(job):
        job.step("hold", hold, tries=1)
        try:
            job.step("hang", lambda step: hang(job, step), tries=2, handler_ms=1)
        except StepFailed as error:
            return error.name

    queue.add(None, id="a")
    assert outcomes_of(["a"], handle, tries=1) == ["TimeoutError"]
    assert runs == {"hold": 3, "hang": 2} and queue.add(None, id="late").is_new, runs


def families():
    def handle(job):
        if job.value == "bad":
            raise PermanentFailure("no good")
        if job.id != "parent":
            return [job.value, job.tenant, job.headers]
        many = job.call_all("many", queue, range(120), lambda n: {"id": f"n{n}"})
        assert many == [[n, "acme", {"trace": "ab"}] for n in range(120)], many
        assert job.call("one", queue, 1, headers={"own": ""}) == [1, "acme", {"trace": "ab", "own": ""}]
        assert job.call_all("none", queue, []) == []
        # The second child would wait for an hour.
        delays = lambda value: {"after_ms": 3_600_000 if value == "slow" else None}
        settled = job.call_all("fast", queue, ["bad", "slow"], delays, settled=True, fail_fast=True)
        errors = [error.name for error in settled]
        for name, options in {"failing": {}, "taken": {"id": "n1"}, "invalid": {"priority": 9}}.items():
            try:
                job.call_all(name, queue, ["bad"], **options)
            except StepFailed as error:
                errors.append(error.name)
        return errors

    queue.add(None, id="parent", tenant="acme", headers={"trace": "ab"})
    outcomes = outcomes_of(["parent"], handle, concurrency=8)
    assert outcomes == [["JobDead", "JobCancelled", "JobDead", "JobExists", "QueueError"]], outcomes


def refusals():
    """A refusal fails fast too, and an exception without a message is still named."""

    def charge(_):
        raise KeyError()

    def handle(job):
        if job.id == "silent":
            job.step("charge", charge, tries=1)
        job.call_all("all", "refused", range(120), lambda n: {"id": str(n)}, fail_fast=True)

    children = Queue("refused")
    children.add(None, id="119")
    taken, silent = outcomes_of([queue.add(None, id=id).id for id in ["taken", "silent"]], handle)
    assert "119 exists already" in taken and "has failed: KeyError" in silent, (taken, silent)
    cause = queue.status("silent")["attempts"][-1]["error"]["cause"]
    assert cause["name"] == "KeyError" and "in charge" in cause["stack"], cause
    until(lambda: children.status("98")["state"] == "cancelled")


def attachments():
    ids = ["a/%*é\x85", "..", "known"]

    def attach(step):
        step.attach(*(queue.prepare(runs["attach"], id=id) for id in ids + ids))
        step.attach({"stream": "audit", "values": [1]}, {"stream": "audit", "values": [2]})
        counted("attach", failures=1)(step)

    def handle(job):
        if job.id == "own":
            job.step("own", lambda step: step.attach(queue.prepare(None, id="own")))
        return job.step("attach", attach) if job.id == "parent" else job.value

    for id in ["known", "parent", "own"]:
        queue.add("first", id=id)
    *outcomes, own = outcomes_of(["parent", *ids, "own"], handle)
    assert outcomes == [None, 1, 1, "first"] and "its own id" in own, (outcomes, own)


def restarts():
    def handle(job):
        if job.id == "changed":
            runs["changed"] += 1
            if runs["changed"] == 1:
                job.wait_for("removed by a deploy", "go")
                raise ValueError("the next try runs the changed code")
            return None
        keys.add(job.step("key", lambda step: step.key))
        got = [*job.value, job.wait_for("next", "go").data]
        return job.restart(got) if len(got) < 3 else got

    keys, warnings = set(), []
    logging.getLogger("distributed_log").addFilter(lambda record: warnings.append(record.getMessage()))
    queue.add([], id="a")
    queue.add(None, id="changed")
    for number in [1, 2, 2, 3, 4]:
        queue.send("a", "go", number, event_id=str(number))
    queue.send("changed", "go", 5)
    assert outcomes_of(["a", "changed"], handle) == [[1, 2, 3], None] and len(keys) == 3
    for id, data in [("a", 4), ("changed", 5)]:
        assert [each["data"] for each in queue.status(id)["unread_events"]] == [data]
        assert f"the job {id} has ended with unread events: go" in warnings, warnings


def progress():
    send, sent = queue._nodes.call, []

    def note(method, route, body=None, **options):
        if route == "/progress":
            sent.append(body["progress"])
        return send(method, route, body, **options)

    def handle(job):
        for percent in [10, 50, 90]:
            job.progress(percent)
            time.sleep(2 * distributed_log.TICK_SECONDS)  # The worker has a chance to send it.
            job.sleep(str(percent), after_ms=50)

    queue._nodes.call = note
    queue.add(None, id="a")
    outcomes_of(["a"], handle)
    assert sent == sorted(sent) and set(sent) == {10, 50, 90}, sent


def loop():
    """The test counts the bytes that this reads. Each round changes its copy of a result."""

    def handle(job):
        for round in range(job.value):
            assert job.step(f"answer {round}", lambda _: ["x" * 10_000]).pop()
            job.call(f"turn {round}", queue, 0)

    outcomes = outcomes_of([queue.add(int(os.environ["ROUNDS"])).id], handle)
    assert outcomes == [None], outcomes


def cache():
    """The bound holds, and a forgotten job goes on with all its steps."""
    distributed_log.MAX_CACHE_BYTES = 25_000
    sizes = []

    def handle(job):
        job.step("large", counted(job.id, "x" * 10_000))
        job.sleep("nap", after_ms=1)
        sizes.append(job._try.worker.histories.size)
        job.wait_for("turn", "go")

    def begin():
        until(lambda: all(queue.status(id).get("awaits", [{}])[0].get("name") == "turn" for id in ids))
        for id in ids:
            queue.send(id, "go")

    ids = [queue.add(None).id for _ in range(5)]
    threading.Thread(target=begin, daemon=True).start()
    assert outcomes_of(ids, handle) == [None] * 5
    assert 20_000 < max(sizes) <= 25_000 and set(runs.values()) == {1}, (sizes, runs)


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
        "other values": lambda job: changed(
            job, lambda: job.call_all("c", queue, []), lambda: job.call_all("c", queue, [1])
        ),
        "restart was called inside": lambda job: job.step("d", lambda _: job.restart(1)),
        "cannot be stored": lambda job: job.step("set", lambda _: {1}),
        "over 1 MiB": lambda job: job.step("large", lambda _: "x" * 2**20),
    }
    ids = [queue.add(text).id for text in cases]
    queue.send(ids[3], "go")
    for text, outcome in zip(cases, outcomes_of(ids, lambda job: cases[job.value](job), concurrency=3)):
        assert outcome.startswith("JOB_DEAD") and text in outcome, outcome
    # A failure that kills its job is stored only as a try, so a replay runs the step again.
    assert [(step["state"], step["tries"]) for step in queue.steps(ids[-1])] == [("failed", 1)]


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


def output():
    """Values keep their order across requests, a further try is reset, and a child's output is relayed."""

    def say(step):
        runs["say"] += 1
        for number in range(600 if runs["say"] > 1 else 1):
            step.emit(number)
        if runs["say"] == 1:
            raise ValueError("no")

    def handle(job):
        job.step("say", say)
        job.call("ask", "speaker", "hi", relay=True)

    stop = threading.Event()
    speak = lambda: Queue("speaker").work(lambda job: job.emit(job.value), stop=stop)
    threading.Thread(target=speak, daemon=True).start()
    queue.add(1, id="a")
    assert outcomes_of(["a"], handle) == [None]
    stop.set()
    events = list(queue.follow("a"))
    seen = [(event.get("step"), event.get("value", event["type"])) for event in events]
    assert seen == [("say", 0), ("say", "reset"), *(("say", n) for n in range(600)), ("ask", "hi"), (None, "end")], seen
    assert list(queue.follow("a", events[-3]["offset"])) == events[-2:]


def failed_output():
    """The output of a failed step or call is reset if the job goes on."""

    def fail(job_or_step):
        job_or_step.emit("half")
        raise PermanentFailure("cut")

    def handle(job):
        with contextlib.suppress(StepFailed):
            job.step("say", fail)
        with contextlib.suppress(StepFailed):
            job.call("ask", "stammerer", None, relay=True)

    stop = threading.Event()
    threading.Thread(target=lambda: Queue("stammerer").work(fail, stop=stop), daemon=True).start()
    queue.add(1, id="a")
    assert outcomes_of(["a"], handle) == [None]
    stop.set()
    seen = [(event.get("step"), event.get("value", event["type"])) for event in queue.follow("a")]
    assert seen == [("say", "half"), ("say", "reset"), ("ask", "half"), ("ask", "reset"), (None, "end")], seen


def full_output():
    """The reset of a further try gets through an output that is full."""

    def say(step):
        runs["say"] += 1
        if runs["say"] == 1:
            for _ in range(70):
                step.emit("x" * 250_000)
            raise ValueError("no")

    queue.add(1, id="a")
    assert outcomes_of(["a"], lambda job: job.step("say", say)) == [None]
    assert [event["type"] for event in queue.follow("a")][-3:] == ["truncated", "reset", "end"]


def handover():
    """Continues the library's list of children and its failing step, and leaves it a list of its own."""
    stop = threading.Event()
    values = [1.0, -0.0, 1e-7, 1e-5, 1e16, 1e21, 0.1, {"b": "é\n🐍", "10": None, "2": [True], "02": 1}, *range(100)]

    def handle(job):
        job.call_all("by the library", "handed", values)
        with contextlib.suppress(StepFailed):
            job.step("flaky", counted("flaky", failures=9), tries=3)
        job.call_all("empty", "handed", [])
        try:
            job.call_all("by Python", "handed", values)
            job.wait_for("end", "library")
        finally:
            stop.set()

    queue.work(handle, stop=stop, backoff_ms=1)
    assert runs == {"flaky": 2}, runs


globals()[sys.argv[1]]()
