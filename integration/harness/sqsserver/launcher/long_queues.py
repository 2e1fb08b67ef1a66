"""Makes receiving and deleting independent of the queue's length. moto scans the queue several times per message."""

import time

from moto.sqs import models
from moto.sqs.exceptions import ReceiptHandleIsInvalid
from moto.sqs.models import Queue, SQSBackend


def available(queue):
    now = models.unix_time_millis()
    return (m for m in queue._messages if m.visible_at < now and m.delayed_until <= now)


def count_delayed(queue):
    now = models.unix_time_millis()
    return sum(1 for m in queue._messages if m.delayed_until > now)


def count_in_flight(queue):
    return sum(1 for m in queue.pending_messages if not m.visible)


def count_available(queue):
    return len(queue._messages) - count_in_flight(queue) - count_delayed(queue)


def attributes(queue, original=Queue.attributes.fget):
    """Keeps the sum of the three counts exact when a message becomes visible between two of them."""
    result = original(queue)
    hidden = result["ApproximateNumberOfMessagesNotVisible"] + result["ApproximateNumberOfMessagesDelayed"]
    result["ApproximateNumberOfMessages"] = len(queue._messages) - hidden
    return result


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
    models.unix_time_millis = lambda: time.time() * 1000
    Queue.messages = property(available)
    Queue.approximate_number_of_messages = property(count_available)
    Queue.approximate_number_of_messages_delayed = property(count_delayed)
    Queue.approximate_number_of_messages_not_visible = property(count_in_flight)
    Queue.attributes = property(attributes)
    Queue.delete_message = delete
    SQSBackend.is_message_valid_based_on_retention_period = retained
