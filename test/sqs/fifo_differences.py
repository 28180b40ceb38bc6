"""FIFO scenarios in which moto differs from SQS, and what SQS does.

The sources are the API reference and the responses of SQS that LocalStack has recorded in tests/aws/services/sqs.
"""


class Queue:
    def __init__(self, server, name):
        self.client = server.client
        self.url = self.client.create_queue(QueueName=name, Attributes={"FifoQueue": "true"})["QueueUrl"]

    def call(self, action, **request):
        return getattr(self.client, action)(QueueUrl=self.url, **request)

    def configure(self, **attributes):
        self.call("set_queue_attributes", Attributes=attributes)

    def send(self, body, deduplication_id=None, **more):
        """The group is the first letter."""
        ids = {"MessageGroupId": body[0], "MessageDeduplicationId": deduplication_id or body}
        return self.call("send_message", MessageBody=body, **ids, **more)

    def receive(self, limit=10, **more):
        messages = self.call("receive_message", MaxNumberOfMessages=limit, **more).get("Messages", [])
        return {message["Body"]: message["ReceiptHandle"] for message in messages}

    def release(self, handle):
        self.call("change_message_visibility", ReceiptHandle=handle, VisibilityTimeout=0)


def deleted_message_still_deduplicates(queue):
    queue.send("a1")
    queue.call("delete_message", ReceiptHandle=queue.receive()["a1"])
    queue.send("a1")
    return not queue.receive()


def deduplication_scope_can_be_the_group(queue):
    queue.configure(DeduplicationScope="messageGroup", FifoThroughputLimit="perMessageGroupId")
    for body in ["a1", "a2", "b1"]:
        queue.send(body, "same")
    return sorted(queue.receive()) == ["a1", "b1"]


def sequence_numbers_increase(queue):
    numbers = [int(queue.send(f"a{at}")["SequenceNumber"]) for at in range(20)]
    return numbers == sorted(set(numbers))


def delay_of_zero_means_the_delay_of_the_queue(queue):
    queue.configure(DelaySeconds="900")
    queue.send("a1", DelaySeconds=0)
    return not queue.receive()


def repeated_attempt_gets_the_same_handles(queue):
    queue.send("a1")
    return queue.receive(ReceiveRequestAttemptId="x") == queue.receive(ReceiveRequestAttemptId="x")


def first_message_is_redelivered_while_the_second_is_in_flight(queue):
    for body in ["a1", "a2", "a3"]:
        queue.send(body)
    queue.release(queue.receive(2)["a1"])
    return list(queue.receive()) == ["a1"]


def expired_handle_cannot_delete(queue):
    queue.send("a1")
    handle = queue.receive()["a1"]
    queue.release(handle)
    result = queue.call("delete_message_batch", Entries=[{"Id": "a", "ReceiptHandle": handle}])
    return [entry["Code"] for entry in result.get("Failed", [])] == ["InvalidParameterValue"]


SCENARIOS = [
    deleted_message_still_deduplicates,
    deduplication_scope_can_be_the_group,
    sequence_numbers_increase,
    delay_of_zero_means_the_delay_of_the_queue,
    repeated_attempt_gets_the_same_handles,
    first_message_is_redelivered_while_the_second_is_in_flight,
    expired_handle_cannot_delete,
]


def check_fifo_differences(*servers):
    for scenario in SCENARIOS:
        ours, moto = [scenario(Queue(server, f"{scenario.__name__}.fifo")) for server in servers]
        assert ours and not moto, f"{scenario.__name__}: ours {ours}, moto {moto}"
