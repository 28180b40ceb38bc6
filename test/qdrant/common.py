"""What the programs share. Their only setting is the URL, which is `:memory:` for the reference implementation."""

import os
import re
import zlib

from qdrant_client import QdrantClient

URL = os.environ["QDRANT_URL"]
API_KEY = os.environ.get("QDRANT_API_KEY")
DIMENSION = 64

TEXTS = [
    ("Raft elects a leader by majority vote", {"source": "paper", "year": 2014}),
    ("Paxos reaches consensus without a stable leader", {"source": "paper", "year": 1998}),
    ("A leader sends heartbeats to keep its lease on the log", {"source": "blog", "year": 2020}),
    ("Sourdough rises overnight in a cool kitchen", {"source": "blog", "year": 2021}),
    ("Die Straße nach Łódź ist gesperrt, sagt der \"leader\"", {"source": "news", "year": 2026}),
]


def connect():
    return QdrantClient(URL, api_key=API_KEY)


def embed(text):
    """A bag of words, with a little noise that depends on the text so that no two scores are equal."""
    vector = [zlib.crc32(f"{at} {text}".encode()) % 997 / 20_000 for at in range(DIMENSION)]
    for word in re.findall(r"\w+", text.lower()):
        vector[zlib.crc32(word.encode()) % DIMENSION] += 1
    return vector


def embed_sparse(text):
    """Returns the indices and the values of a bag of words."""
    indices = list({zlib.crc32(word.encode()) for word in re.findall(r"\w+", text.lower())})
    return indices, [1 + zlib.crc32(f"{index} {text}".encode()) % 997 / 2_000 for index in indices]
