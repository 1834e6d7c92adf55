"""Workers for pythonMishaps.soak.test.ts. The argument names a scenario, which fails if a result is wrong."""
import contextlib
import multiprocessing
import os
import signal
import stat
import sys
import threading
import time

from distributed_log import Queue, Unavailable
from scenario import error_of, logged, outcomes_of, queue, stop_while_claiming, until, until_logged

fork = multiprocessing.get_context("fork")


def sockets():
    found = set()
    for descriptor in range(3, 100):
        with contextlib.suppress(OSError):
            if stat.S_ISSOCK(os.fstat(descriptor).st_mode):
                found.add(descriptor)
    return found


def forks():
    def look_around(job):
        job.progress("from a child")
        assert "a child process cannot report it" in logged[-1]
        assert not sockets(), sockets()

    def handle(job):
        for _ in range(20):
            with fork.Pool(2) as pool:
                assert pool.map(abs, [-1, -2]) == [1, 2]
            child = fork.Process(target=time.sleep, args=[30])
            child.start()
            child.terminate()
            child.join()
            assert child.exitcode == -signal.SIGTERM, child.exitcode
        child = fork.Process(target=look_around, args=[job])
        child.start()
        child.join()
        return child.exitcode

    outcomes = outcomes_of([queue.add(1).id], handle, concurrency=2)
    assert outcomes == [0], outcomes


def timeouts():
    ended = []

    def handle(job):
        if job.value == "next":
            return [each.value for each in ended]
        job.aborted.wait()
        time.sleep(3.5)  # This is over a third of the lease.
        ended.append(job)
        job.progress("saved")

    ids = [queue.add(value, sequence="s").id for value in ("slow", "next")]
    slow, following = outcomes_of(ids, handle, concurrency=2, handler_ms=500, lease_ms=9000)
    assert "the handler took over 0.5 s" in slow, slow
    assert following == ["slow"], following
    assert queue.status(ids[0])["progress"] == "saved"
    ended[0].progress("too late")
    assert "its try is over" in logged[-1]


def stuck():
    [outcome] = outcomes_of([queue.add(1).id], lambda job: time.sleep(600), handler_ms=100, lease_ms=3000)
    assert "the handler took over 0.1 s" in outcome, outcome


def shutdown():
    def handle(job):
        os.kill(os.getpid(), signal.SIGTERM)
        job.aborted.wait()
        job.progress("saved")

    id = queue.add(1).id
    queue.work(handle, grace_ms=0)
    status = queue.status(id)
    assert (status["state"], status["progress"], status["attempts"]) == ("waiting", "saved", []), status


def threads():
    def handle(job):
        until(lambda: signal.getsignal(signal.SIGTERM) != signal.SIG_DFL)
        os.kill(os.getpid(), signal.SIGTERM)
        time.sleep(4)  # The other worker has stopped by then.

    id = queue.add(1).id
    threading.Thread(target=queue.work, args=[handle], daemon=True).start()
    until_logged("SIGTERM will not stop the worker")
    Queue("idle").work(print)
    assert queue.status(id)["state"] == "done"


def unreadable():
    """The test has added the jobs "deep" and "plain", and has given "answered" a deep result."""
    deep, plain = outcomes_of(["deep", "plain"], lambda job: job.value)
    assert "JOB_DEAD" in deep and "cannot read the job's value: maximum recursion depth" in deep, deep
    assert plain == "plain"
    for call in (queue.status, queue.result):
        assert "JSON_UNREADABLE: Python cannot read the job's result" in error_of(call, "answered")
    assert not any("NO_ANSWER" in line for line in logged), logged


def unstorable():
    def handle(job):
        result = {1: "a", "1": "b"} if job.value == "keys" else []
        for _ in range(0 if job.value == "keys" else job.value):
            result = [result]
        return result

    assert "both become '1'" in error_of(queue.add, [{1: "a", "1": "b"}])
    # Around Python's limit, a result can pass the check and still be too deep for its request.
    ids = [job.id for job in queue.add_all(["keys", *range(975, 1000)])]
    keys, *_ = outcomes_of(ids, handle)
    assert "cannot be stored: two keys of a dict both become '1'" in keys, keys


def exceptions():
    class ApiError(Exception):
        def __getattr__(self, name):
            raise KeyError(name)

    class Mute(Exception):
        def __str__(self):
            raise TypeError

    errors = [ApiError("declined"), SyntaxError("bytes", ("file", 1, 1, b"x")), Mute(), ValueError("x" * 5000)]

    def handle(job):
        raise errors[job.value] from KeyError("root")

    ids = [job.id for job in queue.add_all(range(len(errors)))]
    outcomes_of(ids, handle)
    for id, error in zip(ids, errors):
        stored = queue.status(id)["attempts"][-1]["error"]
        assert stored["name"] == type(error).__name__ and "in handle" in stored["stack"], stored
        assert stored["cause"]["name"] == "KeyError", stored


def sleeps():
    """The machine sleeps for an hour while the answer to each attempt is on its way."""
    send = queue._nodes._send
    sent = []
    real_time, real_monotonic = time.time, time.monotonic
    time.time = lambda: real_time() + 3600 * min(len(sent), sleep_count)
    time.monotonic = lambda: real_monotonic() + 3600 * min(len(sent), sleep_count)

    def send_and_sleep(url, method, target, data, headers, timeout):
        answer = send(url, method, target, data, headers, timeout)
        sent.append(headers)
        if len(sent) <= sleep_count:
            raise Unavailable("NO_ANSWER", "timed out")
        return answer

    sleep_count = 0
    queue.add("first")
    queue._nodes._send = send_and_sleep
    sleep_count = 1
    since, _ = queue._nodes.last_write
    assert queue.add("once, with a short-lived key").is_new
    assert [headers.get("Key-Since") for headers in sent] == [since, since], sent
    assert all(headers["Idempotency-Key"].startswith("~1~") for headers in sent), sent
    sent.clear()
    queue._nodes.last_write = (since, time.time() - 3600)
    assert queue.add("once, after an idle hour").is_new
    assert [headers.get("Key-Since") for headers in sent] == [None, "0"], sent
    assert not any(headers["Idempotency-Key"].startswith("~1~") for headers in sent), sent
    sent.clear()
    sleep_count = 2
    assert "NO_ANSWER" in error_of(queue.add, "twice") and len(sent) == 2, sent
    queue._nodes._send = send
    queue._nodes.last_write = (str(2**50), time.time())
    assert queue.add("to a log that has been replaced").is_new


def crash():
    queue.work(lambda job: os._exit(0), tries=1, lease_ms=2000, backoff_ms=100)


globals()[sys.argv[1]]()
