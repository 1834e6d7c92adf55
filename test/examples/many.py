"""A producer for python.soak.test.ts. It fails if a result is wrong."""
import datetime
import os
import threading

from distributed_log import Queue, QueueError

good_node = os.environ["DISTRIBUTED_LOG_URLS"].split(",")[-1]
queue = Queue("many")


def code_of(call):
    try:
        call()
    except QueueError as error:
        return error.code


# The answer to the first attempt is lost, so the job would be a duplicate of itself without a key.
first = queue.add("\ud800é", unique="key", at=datetime.datetime(2100, 1, 1).astimezone())
assert first.is_new
assert queue.add(2, unique="key") == (first.id, False)
assert code_of(lambda: queue.result(first.id, timeout_ms=0)) == "TIMEOUT"
assert queue.cancel(first.id)
assert code_of(lambda: queue.result(first.id)) == "JOB_CANCELLED"

debounced = {"unique": "page", "replace": True, "after_ms": 7_200_000, "max_wait_ms": 3_600_000}
until = queue.status(queue.add(1, **debounced).id)["until"]
assert queue.status(queue.add_all([2], lambda _: debounced)[0].id)["until"] == until

# Of two jobs with one id, the first counts, even if only the second could join a batch.
queue = Queue("ordered", good_node)
values = [9, 1, 4, 2, 5, 3, 8, 7]
options = {9: {"sequence": "s"}, 2: {"sequence": "s"}, 3: {"sequence": "s"}, 8: {"id": "3"}}
added = queue.add_all(values, lambda n: {"id": str(n), **options.get(n, {})})
assert added == [(str(3 if n == 8 else n), n != 8) for n in values], added
assert queue.add_all(values, lambda n: {"id": str(n)})[:6] == [(str(n), False) for n in values[:6]]
assert code_of(lambda: queue.add_all([1, 2, 3], lambda n: {"priority": 3 * n})) == "JOB_INVALID"

stop = threading.Event()
in_sequence = []


def handle(job):
    if job.value in (9, 2, 3) and job.id == str(job.value):
        in_sequence.append(job.value)
    if len(in_sequence) == 3:
        stop.set()


queue.work(handle, stop=stop)
assert in_sequence == [9, 2, 3], in_sequence
assert queue.status("3")["state"] == "done"
assert code_of(lambda: Queue("many", good_node, token="wrong").work(handle)) == "TOKEN_REQUIRED"

# More jobs than one batch takes.
assert len({job.id for job in queue.add_all(range(1003)) if job.is_new}) == 1003
