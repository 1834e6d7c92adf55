"""A worker for python.soak.test.ts. A job's value says what its handler does."""
import datetime
import math
import os
import sys

from distributed_log import PermanentFailure, Queue, RetryLater

aborted = []


def wait_for_file(job):
    job.progress(math.nan)
    job.progress({"waits for": job.id})
    while not os.path.exists(job.id):
        if job.aborted.wait(0.05):
            aborted.append(job.id)
            return "aborted"
    return "finished"


def handle(job):
    if job.value == "wait":
        return wait_for_file(job)
    if job.value == "permanent":
        raise PermanentFailure("no such mailbox")
    if job.value == "hold":
        raise RetryLater(3_600_000, hold="tenant")
    if job.value == "exit":
        sys.exit(3)
    results = {"date": datetime.date.today(), "nan": [math.nan], "large": "x" * 5_000_000, "aborted": aborted}
    return results[job.value]


Queue("trials").work(handle, concurrency=4, grace_ms=0, backoff_ms=600_000)
