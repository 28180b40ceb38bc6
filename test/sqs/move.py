"""Follows "Move from SQS" in docs/sqs.md, with moto in the place of SQS. The argument is the page's script."""

import json
import os
import subprocess
import sys

import boto3
from moto.server import ThreadedMotoServer

moto = ThreadedMotoServer("127.0.0.1", 0, verbose=False)
moto.start()
os.environ.update(
    AWS_ENDPOINT_URL=f"http://127.0.0.1:{moto.get_host_and_port()[1]}",
    AWS_DEFAULT_REGION="us-east-1",
    KEY=os.environ["AWS_ACCESS_KEY_ID"],
    AWS_ACCESS_KEY_ID="aws",
)
aws = boto3.client("sqs", endpoint_url=os.environ["AWS_ENDPOINT_URL"])
ours = boto3.client(
    "sqs", endpoint_url=os.environ["ADDRESS"], aws_access_key_id=os.environ["KEY"], aws_secret_access_key="unused"
)


def move(*arguments):
    # The last poll of a run would otherwise wait for 20 s.
    script = sys.argv[1].replace("WaitTimeSeconds=20", "WaitTimeSeconds=1")
    subprocess.run([sys.executable, "-c", script, *arguments], check=True)


def read_attributes(client, queue):
    return client.get_queue_attributes(QueueUrl=queue, AttributeNames=["All"])["Attributes"]


dead_letters = aws.create_queue(QueueName="failed")["QueueUrl"]
redrive = {"deadLetterTargetArn": read_attributes(aws, dead_letters)["QueueArn"], "maxReceiveCount": 4}
settings = {"VisibilityTimeout": "90", "DelaySeconds": "600"}
source = aws.create_queue(QueueName="orders", Attributes={"RedrivePolicy": json.dumps(redrive)})["QueueUrl"]
labels = {"shop": {"DataType": "String", "StringValue": "b"}, "seal": {"DataType": "Binary", "BinaryValue": b"\0\xff"}}
sent = {f"order {number}": labels if number % 2 else {} for number in range(12)}
for body, attributes in sent.items():
    aws.send_message(QueueUrl=source, MessageBody=body, MessageAttributes=attributes)
aws.set_queue_attributes(QueueUrl=source, Attributes=settings)

move("failed", "--create-only")
move("orders", "--create-only")
target = ours.get_queue_url(QueueName="orders")["QueueUrl"]
created = read_attributes(ours, target)
assert {**settings, "ApproximateNumberOfMessages": "0"}.items() <= created.items(), created
assert json.loads(created["RedrivePolicy"])["deadLetterTargetArn"].endswith(":failed"), created

move("orders")
received = []
while messages := ours.receive_message(QueueUrl=target, MessageAttributeNames=["All"]).get("Messages"):
    received += [(message["Body"], message.get("MessageAttributes", {})) for message in messages]
assert len(received) == len(sent) and dict(received) == sent, received
left = read_attributes(aws, source)
assert left["ApproximateNumberOfMessages"] == left["ApproximateNumberOfMessagesNotVisible"] == "0", left

fifo = {
    "FifoQueue": "true",
    "ContentBasedDeduplication": "true",
    "DeduplicationScope": "messageGroup",
    "FifoThroughputLimit": "perMessageGroupId",
}
source = aws.create_queue(QueueName="orders.fifo", Attributes=fifo)["QueueUrl"]
# Equal bodies must not become duplicates.
sent = [(group, f"step {number // 2}") for number in range(8) for group in "ab"]
for number, (group, body) in enumerate(sent):
    aws.send_message(QueueUrl=source, MessageBody=body, MessageGroupId=group, MessageDeduplicationId=str(number))

move("orders.fifo")
target = ours.get_queue_url(QueueName="orders.fifo")["QueueUrl"]
assert fifo.items() <= read_attributes(ours, target).items()
received = []
while messages := ours.receive_message(QueueUrl=target, AttributeNames=["MessageGroupId"]).get("Messages"):
    received.append((messages[0]["Attributes"]["MessageGroupId"], messages[0]["Body"]))
    ours.delete_message(QueueUrl=target, ReceiptHandle=messages[0]["ReceiptHandle"])
assert sorted(received, key=lambda message: message[0]) == sorted(sent), received
moto.stop()
