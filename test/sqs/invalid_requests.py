"""Invalid requests and their error codes. If moto differs from the documentation of SQS, the case states what SQS does."""

VALUE = "InvalidParameterValue"
SIZE = {"MaximumMessageSize": "1024"}
FIFO = {"FifoQueue": "true"}
IDS = {"MessageGroupId": "g", "MessageDeduplicationId": "d"}


def send(body="x", **more):
    return "send_message", {"MessageBody": body, **more}


def send_attribute(name="a", data_type="String", value="x"):
    return send(MessageAttributes={name: {"DataType": data_type, "StringValue": value}})


def send_batch(*ids, body="x", **more):
    return "send_message_batch", {"Entries": [{"Id": each, "MessageBody": body, **more} for each in ids]}


def handle_batch(action, *ids, **more):
    return f"{action}_batch", {"Entries": [{"Id": id, "ReceiptHandle": f"h{at}", **more} for at, id in enumerate(ids)]}


def configure(**attributes):
    return "set_queue_attributes", {"Attributes": attributes}


def redrive(target, **more):
    return configure(RedrivePolicy={"deadLetterTargetArn": f"arn:{target}", **more})


def fifo(case):
    """Sends the request to a FIFO queue without content-based deduplication."""
    return *case, FIFO


SAME_AS_MOTO = [
    *[("create_queue", {"QueueName": name}) for name in ["a b", "a.b", "ä", "x" * 81]],
    ("create_queue", {"QueueName": "new", "Attributes": {"MaximumMessageSize": "1023"}}),
    ("create_queue", {"QueueName": "probe", "Attributes": {"DelaySeconds": "5"}}),
    ("get_queue_url", {"QueueName": "missing"}),
    *[(action, {"QueueUrl": "url:missing"}) for action in ["delete_queue", "purge_queue", "receive_message"]],
    ("get_queue_attributes", {"AttributeNames": ["Color"]}),
    ("tag_queue", {"Tags": {str(at): "" for at in range(51)}}),
    send(QueueUrl="url:missing"),
    send("x" * 1025),
    send(DelaySeconds=901),
    send_attribute(name="a b"),
    send_attribute(data_type="Text"),
    send_batch(),
    send_batch("a", "a"),
    send_batch("a b"),
    send_batch(*"abcdefghijk"),
    send_batch("a", "b", body="x" * 600_000),
    send_batch("a", DelaySeconds=901),
    *[("receive_message", {"MaxNumberOfMessages": count}) for count in [0, 11]],
    *[("receive_message", {"WaitTimeSeconds": seconds}) for seconds in [-1, 21]],
    ("receive_message", {"VisibilityTimeout": 43_201}),
    ("change_message_visibility", {"ReceiptHandle": "h", "VisibilityTimeout": 43_201}),
    handle_batch("change_message_visibility", "a", VisibilityTimeout=43_201),
    handle_batch("delete_message"),
    *[("create_queue", {"QueueName": name, "Attributes": FIFO}) for name in ["new", ".fifo", "x" * 76 + ".fifo"]],
    *[
        ("create_queue", {"QueueName": "probe.fifo", "Attributes": {**FIFO, name: value}})
        for name, value in [("ContentBasedDeduplication", "true"), ("DeduplicationScope", "messageGroup")]
    ],
    fifo(send(MessageDeduplicationId="d")),
    fifo(send(MessageGroupId="g")),
    fifo(send(**IDS, DelaySeconds=1)),
    fifo(send_batch("a", MessageGroupId="g")),
    fifo(send_batch("a", **IDS, DelaySeconds=1)),
]

# By moto's difference: the requests, and the exception class or error code of SQS.
DIFFERENT_FROM_MOTO = {
    "moto does not check the characters of a message": [
        (case, "InvalidMessageContents") for case in [send("\0"), send("\uffff"), send_attribute(value="\0")]
    ],
    "moto accepts an empty body": [(send(""), "MissingParameter")],
    "moto counts a body's characters instead of its bytes": [(send("ä" * 513), VALUE)],
    "moto does not count attributes toward the size": [(send_attribute(value="x" * 1024), VALUE)],
    "moto accepts negative durations": [(send(DelaySeconds=-1), VALUE), (("receive_message", {"VisibilityTimeout": -1}), VALUE)],
    "moto checks only the characters of an attribute's name": [
        (send_attribute(name=name), VALUE) for name in ["AWS.a", "amazon.a", ".a", "a.", "a..b", "x" * 257]
    ],
    "moto does not check an attribute's value": [
        (send_attribute(data_type=data_type, value=value), VALUE)
        for data_type, value in [("String", ""), ("Number", "one"), ("Binary", "x")]
    ],
    "moto allows more than 10 attributes": [
        (send(MessageAttributes={name: {"DataType": "String", "StringValue": "x"} for name in "abcdefghijk"}), VALUE)
    ],
    "moto accepts any queue attribute": [
        (configure(Color="red"), "InvalidAttributeName"),
        (configure(DelaySeconds="901"), "InvalidAttributeValue"),
        (configure(VisibilityTimeout="43201"), "InvalidAttributeValue"),
        (configure(MessageRetentionPeriod="59"), "InvalidAttributeValue"),
        (configure(ReceiveMessageWaitTimeSeconds="21"), "InvalidAttributeValue"),
        (redrive("probe", maxReceiveCount=0), VALUE),
    ],
    "moto reports a missing dead-letter queue as if the queue itself were missing": [
        (redrive("missing", maxReceiveCount=1), VALUE)
    ],
    "moto checks the IDs and the length of a batch only in SendMessageBatch": [
        (handle_batch("delete_message", "a", "a"), "BatchEntryIdsNotDistinct"),
        (handle_batch("delete_message", "a b"), "InvalidBatchEntryId"),
        (handle_batch("delete_message", *"abcdefghijk"), "TooManyEntriesInBatchRequest"),
        (handle_batch("change_message_visibility"), "EmptyBatchRequest"),
    ],
    "moto fails the whole batch for one oversized message": [(send_batch("a", body="x" * 1025), f"entry: {VALUE}")],
    # The API model marks it as optional, but SQS requires it: https://github.com/aws/aws-sdk-go-v2/issues/2250
    "moto reports a missing timeout as an invalid one": [
        (handle_batch("change_message_visibility", "a"), "entry: MissingParameter")
    ],
    "moto allows the suffix .fifo for a standard queue": [(("create_queue", {"QueueName": "new.fifo"}), VALUE)],
    "moto does not check the attributes of FIFO queues": [
        (configure(ContentBasedDeduplication="true"), "InvalidAttributeName"),
        (configure(DeduplicationScope="messageGroup"), "InvalidAttributeName"),
        (configure(FifoThroughputLimit="perMessageGroupId"), "InvalidAttributeName"),
        (fifo(configure(FifoQueue="false")), "InvalidAttributeValue"),
        (fifo(configure(DeduplicationScope="group")), "InvalidAttributeValue"),
        (fifo(configure(FifoThroughputLimit="none")), "InvalidAttributeValue"),
    ],
    "moto does not check group and deduplication IDs": [
        (send(**IDS), VALUE),
        *[(fifo(send(**{**IDS, name: value})), VALUE) for name in IDS for value in ["a b", "x" * 129]],
    ],
    "moto has a different code for a batch without a group": [(fifo(send_batch("a", MessageDeduplicationId="d")), VALUE)],
    "moto allows a FIFO dead-letter queue for a standard queue, and has a different code for the reverse": [
        (redrive("probe.fifo", maxReceiveCount=1), VALUE),
        (fifo(redrive("probe", maxReceiveCount=1)), VALUE),
    ],
}


def check_invalid_requests(*servers):
    mismatches = []

    for server in servers:
        server.call("create_queue", QueueName="probe.fifo", Attributes=FIFO)

    def call(number, action, request, attributes=SIZE):
        # A new queue for each case, because moto applies some of them.
        name = f"invalid-{number}.fifo" if attributes == FIFO else f"invalid-{number}"
        for server in servers:
            server.call("create_queue", QueueName=name, Attributes=attributes)
        queue = {} if "QueueName" in request else {"QueueUrl": f"url:{name}"}
        return [server.call(action, **{**queue, **request}) for server in servers]

    def name_error(result):
        if "Failed" in result:
            return f"entry: {result['Failed'][0]['Code']}"
        return result["Error"] if result.get("Class") == "ClientError" else result.get("Class")

    for number, case in enumerate(SAME_AS_MOTO):
        ours, moto = call(number, *case)
        if ours != moto or name_error(ours) is None:
            mismatches.append(f"{case!r:.200}: ours {ours}, moto {moto}")
    cases = [(reason, *each) for reason, listed in DIFFERENT_FROM_MOTO.items() for each in listed]
    for number, (reason, case, expected) in enumerate(cases, len(SAME_AS_MOTO)):
        ours, moto = map(name_error, call(number, *case))
        if ours != expected or moto == expected:
            mismatches.append(f"{case!r:.200}: expected {expected}, ours {ours}, moto {moto} ({reason})")
    assert not mismatches, "\n".join(mismatches)
