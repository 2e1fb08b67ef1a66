"""Makes sending, receiving and deleting independent of the queue's length. moto scans the queue several times per message."""

import functools
import time

from moto.sqs import models
from moto.sqs.exceptions import ReceiptHandleIsInvalid
from moto.sqs.models import Queue, SQSBackend

from patch import around


def available(queue):
    now = models.unix_time_millis()
    return (m for m in queue._messages if m.visible_at < now and m.delayed_until <= now)


def attributes_with_counts(get_attributes, backend, name, names):
    """Counts messages only for GetQueueAttributes. moto counts them whenever it reads any attribute."""
    now, messages = models.unix_time_millis(), backend.get_queue(name)._messages
    delayed = sum(m.delayed_until > now for m in messages)
    in_flight = sum(m.visible_at >= now for m in messages)
    counts = {
        "ApproximateNumberOfMessages": len(messages) - delayed - in_flight,
        "ApproximateNumberOfMessagesDelayed": delayed,
        "ApproximateNumberOfMessagesNotVisible": in_flight,
    }
    return {key: counts.get(key, value) for key, value in get_attributes(backend, name, names).items()}


def delete(queue, handle):
    if handle in queue.deleted_messages:
        return
    message = next((m for m in queue._messages if m.had_receipt_handle(handle)), None)
    if message is None:
        raise ReceiptHandleIsInvalid()
    queue._messages.remove(message)
    queue.pending_messages.discard(message)
    queue.deleted_messages.update(message.all_receipt_handles)


def retained(backend, name, message):
    return models.unix_time_millis() < message.sent_timestamp + 1000 * backend.get_queue(name).message_retention_period


def apply():
    models.camelcase_to_underscores = functools.cache(models.camelcase_to_underscores)
    models.unix_time_millis = lambda: time.time() * 1000
    Queue.messages = property(available)
    Queue.approximate_number_of_messages = 0
    Queue.approximate_number_of_messages_delayed = 0
    Queue.approximate_number_of_messages_not_visible = 0
    around(SQSBackend, "get_queue_attributes")(attributes_with_counts)
    Queue.delete_message = delete
    SQSBackend.is_message_valid_based_on_retention_period = retained
