"""Lets queues survive SIGKILL. moto keeps everything in memory.

Each SQS request that changes a queue is appended to a file, with its time and random seed, before its response is sent. A
restarted server replays the file, which reproduces message ids, receipt handles, receive counts and visibility timeouts.
"""

import os
import pickle

from moto.moto_api._internal import mock_random
from moto.sqs import models
from moto.sqs.models import SQSBackend, sqs_backends

from patch import around

OPERATIONS = (
    "create_queue", "set_queue_attributes", "delete_queue", "purge_queue",
    "send_message", "receive_message", "change_message_visibility", "delete_message",
)


def run(operation, backend, millis, seed, args, kwargs):
    clock, models.unix_time_millis = models.unix_time_millis, lambda: millis
    mock_random.seed(seed)
    try:
        return operation(backend, *args, **kwargs)
    finally:
        models.unix_time_millis = clock


def replay(file):
    file.seek(0)
    while True:
        end = file.tell()
        try:
            name, account, region, call = pickle.load(file)
        except (EOFError, pickle.UnpicklingError):
            file.truncate(end)  # an incomplete entry was never confirmed
            return
        run(getattr(SQSBackend, name), sqs_backends[account][region], *call)


def record(file, name):
    @around(SQSBackend, name)
    def _(operation, backend, *args, **kwargs):
        call = (models.unix_time_millis(), os.urandom(16), args, kwargs)
        result = run(operation, backend, *call)
        pickle.dump((name, backend.account_id, backend.region_name, call), file)
        file.flush()
        return result


def apply(path):
    file = open(path, "a+b")
    replay(file)
    for name in OPERATIONS:
        record(file, name)
