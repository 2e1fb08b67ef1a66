"""Runs one request at a time: moto's queues are not safe for concurrent use."""

import threading
import time

from moto.core.responses import BaseResponse
from moto.sqs.models import SQSBackend

from patch import around

POLL_SECONDS = 0.05


def apply():
    lock = threading.Condition()

    @around(BaseResponse, "call_action")
    def _(call, response):
        with lock:
            return call(response)

    @around(SQSBackend, "receive_message")
    def _(receive, backend, name, count, wait, *args):
        deadline = time.monotonic() + wait
        while True:
            messages = receive(backend, name, count, 0, *args)
            if messages or time.monotonic() >= deadline:
                return messages
            lock.wait(POLL_SECONDS)  # releases the lock during a long poll
