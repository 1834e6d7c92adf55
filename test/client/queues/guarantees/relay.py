"""A producer or a worker for pythonSite.ts. Its arguments are a queue, a role, and the jobs or settings as JSON.

A handler prints its job as a line of JSON, and then does what the reply on stdin says.
"""
import asyncio
import concurrent.futures
import json
import os
import sys
import threading

from distributed_log import Queue, RetryLater

queue, role, given = Queue(sys.argv[1]), sys.argv[2], json.loads(sys.argv[3])
replies = {}


def lend(job):
    """Yields the job's value, and then changes it, as a caller that uses its objects again would."""
    value = job.pop("value")
    yield value
    value["name"] = "changed after the call"
    job.get("headers", {})["trace"] = "changed after the call"


def ask(job):
    reply = replies[job.id] = concurrent.futures.Future()
    line = json.dumps({"id": job.id, "value": job.value, "headers": job.headers, "tenant": job.tenant})
    os.write(1, f"{line}\n".encode())
    return reply


def read_replies():
    for line in open(0, encoding="utf-8", closefd=False):
        reply = json.loads(line)
        replies.pop(reply["id"]).set_result(reply)


def obey(job, reply):
    for progress in reply["progress"]:
        job.progress(progress)
    if "after_ms" in reply:
        raise RetryLater(reply["after_ms"])
    if "error" in reply:
        raise RuntimeError(reply["error"])
    return reply.get("result")


async def coroutine(job):
    return obey(job, await asyncio.wrap_future(ask(job)))


if role == "add":
    for job in given:
        for value in lend(job):
            queue.add(value, **job)
elif role == "add_all":
    options = iter(given)
    queue.add_all((value for job in given for value in lend(job)), lambda _: next(options))
else:
    handlers = {
        "plain": lambda job: obey(job, ask(job).result()),
        "coroutines": coroutine,
        "echo": lambda job: job.value,
    }
    threading.Thread(target=read_replies, daemon=True).start()
    queue.work(handlers[role], concurrency=10, backoff_ms=0, **given)
