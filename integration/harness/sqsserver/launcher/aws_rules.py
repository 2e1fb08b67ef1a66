"""Adds behaviour that AWS documents, the adapter depends on, and moto lacks."""

import json
import re

from moto.iam.access_control import IAMRequest
from moto.sqs.exceptions import InvalidParameterValue
from moto.sqs.models import Queue, SQSBackend, sqs_backends
from moto.sqs.responses import SQSResponse

from patch import around

ADMINISTRATOR = "TXIDEMTESTSERVERUSER"  # the access key that needs no policy
MAX_ATTRIBUTES = 10
FORBIDDEN = re.compile("[^\t\n\r\x20-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")


def queue_owners():
    """The queue's URL or QueueOwnerAWSAccountId selects the account, not the caller's credentials."""

    def backend(response):
        in_url = re.search(r"/(\d{12})/", response._get_param("QueueUrl") or "")
        owner = in_url[1] if in_url else response._get_param("QueueOwnerAWSAccountId")
        return sqs_backends[owner or response.current_account][response.region]

    SQSResponse.sqs_backend = property(backend)


def attribute_size(name, attribute):
    text = attribute.get("StringValue") or ""
    value = text.encode() or attribute.get("BinaryValue")
    if not value or FORBIDDEN.search(text):
        raise InvalidParameterValue(f"Message attribute '{name}' is empty or has an invalid character.")
    return len(name) + len(attribute["DataType"]) + len(value)


def message_limits():
    """A message has at most ten attributes, which are valid text and count towards its size."""

    @around(SQSBackend, "send_message")
    def _(send, backend, queue_name, message_body, message_attributes=None, **kwargs):
        attributes = message_attributes or {}
        if len(attributes) > MAX_ATTRIBUTES:
            raise InvalidParameterValue(f"Number of message attributes exceeds the allowed maximum [{MAX_ATTRIBUTES}].")
        limit = backend.get_queue(queue_name).maximum_message_size
        if len(message_body.encode()) + sum(attribute_size(*item) for item in attributes.items()) > limit:
            raise InvalidParameterValue(f"Message must be shorter than {limit} bytes.")
        return send(backend, queue_name, message_body, message_attributes, **kwargs)


def dead_letter_source():
    """A message that a redrive policy has moved has the system attribute DeadLetterQueueSourceArn."""
    first_queue = {}  # by message id

    @around(Queue, "add_message")
    def _(add, queue, message):
        first_queue.setdefault(message.id, queue.queue_arn)
        add(queue, message)

    @around(SQSResponse, "receive_message")
    def _(receive, response):
        action = receive(response)
        for message in action.result.get("Messages", []):
            source = first_queue[message["MessageId"]]
            if "Attributes" in message and source != response._determine_resource():
                message["Attributes"]["DeadLetterQueueSourceArn"] = source
        return action


def fifo_order():
    """A group that times out is redelivered from its first message. moto would start with the last one in flight."""
    visible = Queue.messages.fget
    Queue.messages = property(lambda queue: (m for m in visible(queue) if m not in queue.pending_messages))

    @around(SQSBackend, "receive_message")
    def _(receive, backend, name, *args):
        pending = backend.get_queue(name).pending_messages
        pending -= {m for m in pending if m.visible}
        return receive(backend, name, *args)


class Denied(Exception):
    pass


class Request(IAMRequest):
    def _raise_access_denied(self):
        raise Denied(f"User: {self._access_key.arn} is not authorized to perform: {self._action}")


def authorize(response):
    action = response._get_action().removesuffix("Batch")
    resource = response._determine_resource()
    if action == "GetQueueUrl":
        resource = f"arn:aws:sqs:{response.region}:{response.sqs_backend.account_id}:{response._get_param('QueueName')}"
    request = Request(response.current_account, response.method, response.path, {}, b"", response.headers, action)
    request.check_action_permitted(resource)


def permissions():
    """moto evaluates the policies of IAM users. A batch needs the permission of its single action, and a denial is JSON."""

    def call_action(response):
        try:
            if response.access_key != ADMINISTRATOR:
                authorize(response)
        except Denied as denied:
            body = {"__type": "com.amazon.coral.service#AccessDeniedException", "message": str(denied)}
            return 403, {"x-amzn-query-error": "AccessDenied;Sender"}, json.dumps(body)
        return super(SQSResponse, response).call_action()

    SQSResponse.call_action = call_action


def apply():
    queue_owners()
    message_limits()
    dead_letter_source()
    fifo_order()
    permissions()
