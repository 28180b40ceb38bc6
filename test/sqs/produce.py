"""Sends COUNT tasks to Celery and COUNT messages to `orders`, each until it is acknowledged. Then waits until both queues are empty.

Usage: produce.py COUNT
"""

import os
import sys
import time

import boto3
from botocore.exceptions import BotoCoreError, ClientError
from kombu.exceptions import OperationalError
from tasks import ship

sqs = boto3.client("sqs", endpoint_url=os.environ["ADDRESS"], region_name="us-east-1")
COUNTS = ["ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"]


def retry(call, *args, **request):
    """An election can outlast the retries of the SDK. A client error is never transient."""
    while True:
        try:
            return call(*args, **request)
        except ClientError as error:
            if error.response["ResponseMetadata"]["HTTPStatusCode"] < 500:
                raise
        except (BotoCoreError, OperationalError):
            pass
        time.sleep(0.2)


def count_messages(queue):
    return sum(map(int, retry(sqs.get_queue_attributes, QueueUrl=queue, AttributeNames=COUNTS)["Attributes"].values()))


celery, orders = [retry(sqs.get_queue_url, QueueName=name)["QueueUrl"] for name in ["celery", "orders"]]
for first in range(0, int(sys.argv[1]), 10):
    unsent = [str(order) for order in range(first, first + 10)]
    for order in unsent:
        retry(ship.delay, order)
    while unsent:
        result = retry(sqs.send_message_batch, QueueUrl=orders, Entries=[{"Id": id, "MessageBody": id} for id in unsent])
        unsent = [entry["Id"] for entry in result.get("Failed", [])]
while count_messages(celery) + count_messages(orders) > 0:
    time.sleep(0.5)
