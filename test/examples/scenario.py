"""What the Python scenarios share. Each uses the queue that has its name, which is the first argument."""
import logging
import sys
import threading
import time

from distributed_log import Queue, QueueError

queue = Queue(sys.argv[1])
logged = []
logging.getLogger("distributed_log").addFilter(lambda record: logged.append(record.getMessage()) or True)


def until(is_reached):
    while not is_reached():
        time.sleep(0.05)


def until_logged(text):
    until(lambda: any(text in line for line in logged))


def error_of(call, *args):
    try:
        call(*args)
    except (QueueError, TypeError, ValueError) as error:
        return str(error)
    raise AssertionError("the call has succeeded")


def outcomes_of(ids, handler, **options):
    """Works in the main thread until the jobs have ended, and returns their results or errors."""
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
    queue.work(handler, stop=stop, tries=1, **options)
    return outcomes


def stop_while_claiming():
    """Runs a worker that is told to stop just as a job arrives, and so never begins it."""
    stop = threading.Event()
    send = queue._nodes._send

    def send_and_stop(*args):
        answer = send(*args)
        if answer and "receipt" in answer:
            stop.set()
        return answer

    queue._nodes._send = send_and_stop
    queue.work(lambda job: None, stop=stop)
    queue._nodes._send = send
