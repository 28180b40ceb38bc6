"""Sends the same random operations to the Coordinator and to moto, and compares the results.

Usage: differential.py SEED ROUNDS STEPS
"""

import json
import logging
import os
import random
import sys
import time
from collections import Counter

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError
from fifo_differences import check_fifo_differences
from invalid_requests import check_invalid_requests
from moto.server import ThreadedMotoServer

SETTINGS = {
    # Nothing expires during a round, so that the results do not depend on timing.
    "DelaySeconds": ["0", "0", "0", "900"],
    "VisibilityTimeout": ["600", "3600"],
    "MaximumMessageSize": ["1024", "262144", "1048576"],
    "MessageRetentionPeriod": ["3600", "1209600"],
    "ReceiveMessageWaitTimeSeconds": ["0", "20"],
}
FIFO_ATTRIBUTES = ["FifoQueue", "ContentBasedDeduplication", "DeduplicationScope", "FifoThroughputLimit"]
COUNTS = ["ApproximateNumberOfMessages" + suffix for suffix in ["", "Delayed", "NotVisible"]]
TEXTS = ["a", " padded ", '{"a": 1.0, "a": 2e400}', "null", "007", "Łódź 😀 \ufffd", "<&>\"'\\\t\r\n", "x" * 1100]
ATTRIBUTE_NAMES = ["a", "B", "trace.id", "trace.span", "_x-1", "10", "9", "constructor", "__proto__"]
# They differ between any two servers. Only their presence is compared.
OPAQUE = {"ReceiptHandle", "SenderId", "SentTimestamp", "ApproximateFirstReceiveTimestamp", "Message"}
# SQS documents these fields. moto's sequence numbers are random or missing: see fifo_differences.py.
MISSING_IN_MOTO = {"DeadLetterQueueSourceArn", "MD5OfMessageSystemAttributes", "SequenceNumber"}


class Server:
    """Replaces the server's own URLs, ARNs, IDs and receipt handles with names that are the same for both servers."""

    def __init__(self, url, access_key_id):
        self.client = boto3.client(
            "sqs",
            endpoint_url=url,
            region_name="us-east-1",
            aws_access_key_id=access_key_id,
            aws_secret_access_key="unused",
            config=Config(parameter_validation=False, retries={"total_max_attempts": 1}),
        )
        probe = self.client.create_queue(QueueName="probe")["QueueUrl"]
        arn = self.client.get_queue_attributes(QueueUrl=probe, AttributeNames=["QueueArn"])["Attributes"]["QueueArn"]
        self.prefixes = {"url:": probe.removesuffix("probe"), "arn:": arn.removesuffix("probe")}
        self.numbers = {}
        self.handles = {}
        self.deliveries = []

    def encode(self, value, key=None):
        if key == "RedrivePolicy" and isinstance(value, dict):
            return json.dumps(self.encode(value))
        if isinstance(value, dict):
            return {name: self.encode(item, name) for name, item in value.items()}
        if isinstance(value, list):
            return [self.encode(item) for item in value]
        if key in ("QueueUrl", "deadLetterTargetArn"):
            return self.prefixes[value[:4]] + value[4:]
        return self.handles.get(value, value) if key == "ReceiptHandle" else value

    def decode(self, value, key=None):
        if isinstance(value, dict):
            if "ReceiptHandle" in value:
                self.handles[self.numbers[value["MessageId"]]] = value["ReceiptHandle"]
            value = {name: item for name, item in value.items() if name not in MISSING_IN_MOTO}
            # An empty collection and a missing one mean the same.
            return {name: self.decode(item, name) for name, item in value.items() if item not in ([], {})}
        if isinstance(value, list):
            return sorted((self.decode(item) for item in value), key=sort_key)
        if key == "MessageId":
            return self.numbers.setdefault(value, len(self.numbers))
        if key == "RedrivePolicy":
            return self.decode(json.loads(value))
        for name, prefix in self.prefixes.items():
            if isinstance(value, str) and value.startswith(prefix):
                return name + value.removeprefix(prefix)
        return "opaque" if key in OPAQUE else value

    def call(self, action, **request):
        try:
            response = getattr(self.client, action)(**self.encode(request))
        except ClientError as error:
            return {"Error": error.response["Error"]["Code"], "Class": type(error).__name__}
        del response["ResponseMetadata"]
        self.deliveries += [self.numbers[message["MessageId"]] for message in response.get("Messages", [])]
        return self.decode(response)

    def receive_all(self, **request):
        """A standard queue has no order, so only the set of all visible messages can be compared."""
        messages = []
        while page := (result := self.call("receive_message", WaitTimeSeconds=0, **request)).get("Messages"):
            assert len(page) <= request.get("MaxNumberOfMessages", 1)
            messages += page
        return {**result, "Messages": sorted(messages, key=sort_key)}


def sort_key(item):
    return item.get("Id", item.get("MessageId")) if isinstance(item, dict) else item


class Round:
    suffix = ""
    attributes = {"VisibilityTimeout": "600"}
    attribute_names = [*SETTINGS, "QueueArn", "RedrivePolicy"]

    def __init__(self, servers, rng, prefix, outcomes):
        self.servers, self.rng, self.prefix, self.outcomes = servers, rng, prefix, outcomes
        self.names = [prefix + name + self.suffix for name in ["a", "a-b", "B_1"]]
        self.dead_letters = prefix + "dead" + self.suffix
        self.in_flight = {name: [] for name in [*self.names, self.dead_letters]}
        self.history = []
        for server in servers:
            server.numbers.clear()
        for name in self.in_flight:
            self.compare("create_queue", QueueName=name, Attributes=self.attributes)

    def compare(self, action, **request):
        ours, reference = [
            server.receive_all(**request) if action == "receive_all" else server.call(action, **request)
            for server in self.servers
        ]
        self.history.append(f"{action} {request}"[:400])
        assert ours == reference, "\n".join([*self.history[-40:], f"ours: {ours}", f"moto: {reference}"])
        self.outcomes[ours.get("Error", action)] += 1
        return ours

    def some(self, items, least=0, most=3):
        return self.rng.sample(list(items), self.rng.randint(min(least, len(items)), min(most, len(items))))

    def maybe(self, **choices):
        return {name: self.rng.choice(values) for name, values in choices.items() if self.rng.random() < 0.4}

    def settings(self, name):
        settings = {each: self.rng.choice(SETTINGS[each]) for each in self.some(SETTINGS, 1, 2)}
        policy = {"deadLetterTargetArn": f"arn:{self.dead_letters}", "maxReceiveCount": self.rng.choice([1, "2"])}
        return settings if name == self.dead_letters else {**settings, **self.maybe(RedrivePolicy=[policy, policy, ""])}

    def message(self, texts):
        values = [
            {"DataType": "String", "StringValue": self.rng.choice(TEXTS[:-1])},
            {"DataType": "String.json", "StringValue": "{}"},
            {"DataType": "Number", "StringValue": self.rng.choice(["1", "-2.5", "12345678901234567890123"])},
            {"DataType": "Number.float", "StringValue": "0.25"},
            {"DataType": self.rng.choice(["Binary", "Binary.gif"]), "BinaryValue": self.rng.randbytes(self.rng.randint(1, 9))},
        ]
        attributes = {name: self.rng.choice(values) for name in self.some(ATTRIBUTE_NAMES, 1, 5)}
        optional = self.maybe(MessageAttributes=[attributes], DelaySeconds=[0, 0, 900])
        return {"MessageBody": self.rng.choice(texts), **optional}

    def take_in_flight(self, name, most):
        taken = self.some(self.in_flight[name], 1, most)
        self.in_flight[name] = [each for each in self.in_flight[name] if each not in taken]
        return taken

    def step(self):
        name = self.rng.choice(list(self.in_flight))
        operations = {self.manage: 3, self.inspect: 4, self.send: 5, self.receive: 4, self.settle: 6, self.clear: 0.5}
        self.rng.choices(list(operations), list(operations.values()))[0](name, {"QueueUrl": f"url:{name}"})

    def manage(self, name, queue):
        tags = {key: self.rng.choice(["", "x", "Łódź"]) for key in self.some(["team", "Team", "a b"], 1)}
        action, request = self.rng.choice([
            ("create_queue", {"QueueName": name, "Attributes": {**self.attributes, **self.settings(name)}}),
            ("set_queue_attributes", {**queue, "Attributes": self.settings(name)}),
            ("set_queue_attributes", {**queue, "Attributes": self.settings(name)}),
            ("tag_queue", {**queue, "Tags": tags}),
            ("untag_queue", {**queue, "TagKeys": list(tags)}),
        ])
        self.compare(action, **request)

    def inspect(self, name, queue):
        names = self.some(self.attribute_names, 1, 7)
        action, request = self.rng.choice([
            ("get_queue_attributes", {**queue, "AttributeNames": names}),
            ("get_queue_attributes", {**queue, "AttributeNames": COUNTS}),
            ("get_queue_url", {"QueueName": name}),
            ("list_queues", {"QueueNamePrefix": self.prefix + self.rng.choice(["", "a", "b"])}),
            ("list_queue_tags", queue),
            ("list_dead_letter_source_queues", queue),
        ])
        self.compare(action, **request)

    def send(self, name, queue):
        if self.rng.random() < 0.6:
            self.compare("send_message", **queue, **self.message(TEXTS), **self.maybe(MessageGroupId=["tenant"]))
        else:
            # moto fails the whole batch for one oversized message: see invalid_requests.py.
            entries = [{"Id": f"e-{at}", **self.message(TEXTS[:-1])} for at in range(self.rng.randint(1, 10))]
            self.compare("send_message_batch", **queue, Entries=entries)

    def receive(self, name, queue):
        request = self.maybe(
            MaxNumberOfMessages=[1, 3, 10],
            VisibilityTimeout=[600, 7200],
            AttributeNames=[["All"], ["ApproximateReceiveCount"]],
            MessageSystemAttributeNames=[["All"], ["SentTimestamp", "MessageGroupId"]],
        )
        names = self.rng.choice([[], ["All"], [".*"], ["trace.*"], self.some(ATTRIBUTE_NAMES, 1)])
        result = self.compare("receive_all", **queue, **request, MessageAttributeNames=names)
        self.in_flight[name] += [each["MessageId"] for each in result["Messages"]]

    def settle(self, name, queue):
        handles = self.take_in_flight(name, self.rng.choice([1, 9]))
        action = self.rng.choice(["delete_message", "change_message_visibility", "change_message_visibility"])
        entries = [{"ReceiptHandle": handle} for handle in handles + (["not-a-handle"] if self.rng.random() < 0.2 else [])]
        if not entries:
            return self.receive(name, queue)
        if action == "change_message_visibility":
            entries = [{**entry, "VisibilityTimeout": self.rng.choice([0, 0, 0, 900])} for entry in entries]
            self.in_flight[name] += [handle for handle, entry in zip(handles, entries) if entry["VisibilityTimeout"]]
        if len(entries) == 1:
            # A repeated delete succeeds.
            for _ in range(2 if action == "delete_message" else 1):
                self.compare(action, **queue, **entries[0])
        else:
            self.compare(f"{action}_batch", **queue, Entries=[{"Id": str(at), **each} for at, each in enumerate(entries)])

    def clear(self, name, queue):
        self.compare(self.rng.choice(["purge_queue", "purge_queue" if name == self.dead_letters else "delete_queue"]), **queue)
        self.in_flight[name] = []
        if self.rng.random() < 0.8:
            self.compare("create_queue", QueueName=name, Attributes=self.attributes)

    def check_timeouts(self):
        """Long polls wait for a delay and a visibility timeout. A receipt handle outlives its timeout."""
        queue = {"QueueUrl": f"url:{self.names[0]}"}
        trace = {"AWSTraceHeader": {"DataType": "String", "StringValue": "Root=1-5759e988-bd862e3fe1be46a994272793"}}
        number = self.compare("send_message", **queue, MessageBody="a", DelaySeconds=1, MessageSystemAttributes=trace)["MessageId"]
        for count in ["1", "2"]:
            result = self.compare("receive_message", **queue, WaitTimeSeconds=20, VisibilityTimeout=1, AttributeNames=["All"])
            assert result["Messages"][0]["Attributes"]["ApproximateReceiveCount"] == count
        time.sleep(3)
        self.compare("delete_message", **queue, ReceiptHandle=number)
        assert self.compare("receive_message", **queue, WaitTimeSeconds=1) == {}


class FifoRound(Round):
    """Avoids the cases in which moto differs from SQS. They are in fifo_differences.py."""

    suffix = ".fifo"
    attributes = {**Round.attributes, "FifoQueue": "true"}
    attribute_names = [*Round.attribute_names, *FIFO_ATTRIBUTES]

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.serial = 0
        self.groups = {}
        # The messages that have never been received, so that moto still knows their deduplication IDs.
        self.waiting = {name: [] for name in self.in_flight}

    def settings(self, name):
        settings = {**super().settings(name), **self.maybe(ContentBasedDeduplication=["true", "true", "false"])}
        return {each: value for each, value in settings.items() if each != "DelaySeconds"}

    def message(self, texts):
        message = super().message(texts)
        self.serial += 1
        message["MessageBody"] += str(self.serial)
        message["MessageGroupId"] = self.rng.choice(["a", "b", "c", "!~"])
        if message.get("DelaySeconds"):
            del message["DelaySeconds"]
        return message if self.rng.random() < 0.2 else {**message, "MessageDeduplicationId": f"d-{self.serial}"}

    def send(self, name, queue):
        if name == self.dead_letters:
            return self.receive(name, queue)
        if self.waiting[name] and self.rng.random() < 0.3:
            return self.send_duplicate(queue, self.rng.choice(self.waiting[name]))
        if self.rng.random() < 0.6:
            messages = [self.message(TEXTS)]
            result = self.compare("send_message", **queue, **messages[0])
            sent = [] if "Error" in result else [result]
        else:
            messages = [self.message(TEXTS[:-1]) for _ in range(self.rng.randint(1, 6))]
            entries = [{"Id": f"e-{at}", **each} for at, each in enumerate(messages)]
            sent = self.compare("send_message_batch", **queue, Entries=entries).get("Successful", [])
        for message, result in zip(messages, sent):
            self.groups[result["MessageId"]] = message["MessageGroupId"]
            self.waiting[name].append(message)

    def send_duplicate(self, queue, original):
        """The copy is in a different group. The next receive shows whether it was dropped."""
        body = {"MessageBody": "copy"} if "MessageDeduplicationId" in original else {}
        copy = {**original, **body, "MessageGroupId": "copies"}
        # moto responds with a new message ID, so only the errors are compared.
        errors = []
        for server in self.servers:
            numbers = dict(server.numbers)
            errors.append(server.call("send_message", **queue, **copy).get("Error"))
            server.numbers = numbers
        self.history.append(f"duplicate {queue} {copy}"[:400])
        assert errors[0] == errors[1], errors
        self.outcomes[errors[0] or "duplicate"] += 1

    def receive(self, name, queue):
        """Takes all available messages at once, or the first one of each group. Compares the order within each group."""
        for server in self.servers:
            server.deliveries.clear()
        visible = self.compare("get_queue_attributes", **queue, AttributeNames=COUNTS).get("Attributes", {})
        # Which messages fill a batch is up to the server.
        fits = int(visible.get("ApproximateNumberOfMessages", 0)) <= 10
        limit = self.rng.choice([1, 10, 10]) if fits else 1
        request = {"MaxNumberOfMessages": limit, "AttributeNames": ["All"], "MessageAttributeNames": ["All"]}
        if name == self.dead_letters:
            # Dead letters do not block their groups here, so they are compared in one batch.
            if fits:
                self.compare("receive_all", **queue, **{**request, "MaxNumberOfMessages": 10})
            return self.compare("purge_queue", **queue)
        messages = self.compare("receive_all", **queue, **request)["Messages"]
        ours, reference = [sorted(server.deliveries, key=self.groups.get) for server in self.servers]
        assert ours == reference, f"ours: {ours}, moto: {reference}"
        self.in_flight[name] += [each["MessageId"] for each in messages]
        self.waiting[name] = []

    def settle(self, name, queue):
        """Deletes the first in-flight messages of a group, or makes all of them visible."""
        if not self.in_flight[name]:
            return self.receive(name, queue)
        group = self.groups[self.rng.choice(self.in_flight[name])]
        handles = [each for each in self.in_flight[name] if self.groups[each] == group]
        if self.rng.random() < 0.5:
            action, more = "delete_message_batch", {}
            handles = handles[: self.rng.randint(1, len(handles))]
        else:
            action, more = "change_message_visibility_batch", {"VisibilityTimeout": 0}
        self.compare(action, **queue, Entries=[{"Id": str(each), "ReceiptHandle": each, **more} for each in handles])
        self.in_flight[name] = [each for each in self.in_flight[name] if each not in handles]

    def clear(self, name, queue):
        super().clear(name, queue)
        self.waiting[name] = []


def main(seed, rounds, steps):
    # Unlike SQS, the Coordinator has finished a purge when it responds, so it allows the next one immediately.
    os.environ["MOTO_SQS_ENFORCE_STRICT_QUEUE_PURGE_BEHAVIOUR"] = "false"
    logging.getLogger("werkzeug").setLevel(logging.ERROR)
    moto = ThreadedMotoServer("127.0.0.1", 0, verbose=False)
    moto.start()
    servers = [
        Server(os.environ["ADDRESS"], os.environ["AWS_ACCESS_KEY_ID"]),
        Server(f"http://127.0.0.1:{moto.get_host_and_port()[1]}", "unused"),
    ]
    outcomes = Counter()
    check_invalid_requests(*servers)
    check_fifo_differences(*servers)
    Round(servers, None, "timeouts-", outcomes).check_timeouts()
    for number in range(rounds):
        kind = FifoRound if number % 3 == 2 else Round
        current = kind(servers, random.Random(f"{seed}-{number}"), f"r{number}-", outcomes)
        for _ in range(steps):
            current.step()
    print(f"seed {seed}: {outcomes.total()} equal results: {dict(outcomes)}")


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]))
