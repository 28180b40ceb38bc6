"""Runs seeded random operations on a server and on `QdrantClient(":memory:")`, and compares every result.

Usage: differential.py FIRST_SEED SEEDS STEPS
"""

import math
import random
import sys
import uuid
import warnings
from collections import Counter

from common import API_KEY, URL
from qdrant_client import QdrantClient
from qdrant_client import models as m

warnings.simplefilter("ignore")
DIMENSION = 6
WORDS = ["red", "Red", "green", "blue sky", "", "żółć", 'a"b\\', "5", "x" * 200]
DATES = ["2025-12-31T23:30:00-02:00", "2026-01-01T00:00:00Z", "2026-01-01 12:00:00", "2026-03-01", "2027-01-01T00:00:00.5Z"]
KEYS = ["color", "size", "tags", "when", "meta.color", "meta.size", "meta.deep.tags", "items[].size", "meta", "missing"]
SELECTORS = ["color", "meta.size", "meta.deep", "items[].size", "tags", "page_content", "content", "text", "missing"]


class Generator(random.Random):
    def __init__(self, seed):
        super().__init__(seed)
        self.name = ["", "dense"][seed % 2]
        self.distance = [m.Distance.COSINE, m.Distance.DOT, m.Distance.EUCLID][seed % 3]
        integers = [*range(25), *(self.getrandbits(self.randint(6, 64)) for _ in range(25)), 2**64 - 1, 2**53 + 1]
        uuids = [str(uuid.UUID(int=self.getrandbits(128))) for _ in range(40)]
        self.ids = [integers + uuids, integers, uuids, integers + uuids][seed % 4]

    def some(self, create, most):
        return [create() for _ in range(self.randint(0, most))]

    def maybe(self, create, chance=0.5):
        return create() if self.random() < chance else None

    def some_ids(self, most=8):
        ids = self.sample(self.ids, self.randint(1, most))
        return [uuid.UUID(id).hex if isinstance(id, str) and self.random() < 0.2 else id for id in ids]

    def vector(self):
        return [self.uniform(-1, 1) for _ in range(DIMENSION)]

    def value(self):
        word, number = self.choice(WORDS), self.randint(-2, 6)
        mixed = self.some(lambda: self.choice([self.choice(WORDS), self.randint(0, 3)]), 3)
        return self.choice([word, word, number, number, number + 0.5, number > 2, None, mixed, mixed, self.choice(DATES)])

    def fields(self, names):
        return {name: self.value() for name in names if self.random() < 0.6}

    def payload(self):
        payload = self.fields(["color", "size", "tags"])
        nested = {
            "when": self.choice(DATES),
            "meta": {**self.fields(["color", "size"]), "deep": self.fields(["tags"])},
            "items": self.some(lambda: self.fields(["size", "color"]), 3),
        }
        payload.update({name: value for name, value in nested.items() if self.random() < 0.6})
        texts = [self.choice(WORDS), "long text " * 300, self.value()]
        payload.update({name: self.choice(texts) for name in ["content", "page_content", "text"] if self.random() < 0.4})
        return payload

    def point(self, id):
        vector = {self.name: self.vector()} if self.name else self.vector()
        return m.PointStruct(id=id, vector=vector if self.random() < 0.9 else {}, payload=self.maybe(self.payload, 0.95))

    def condition(self, depth):
        key = self.choice(KEYS)
        values = self.choice([self.sample(WORDS, self.randint(0, 3)), self.sample(range(5), self.randint(1, 3))])
        bounds = self.sample(["gt", "gte", "lt", "lte"], self.randint(1, 2))
        value = self.choice([self.choice(WORDS), self.randint(0, 4), self.random() < 0.5])
        tests = [
            {"match": m.MatchValue(value=value)},
            {"match": m.MatchAny(any=values)},
            {"match": m.MatchExcept(**{"except": values})},
            {"range": m.Range(**{bound: self.randint(-4, 12) / 2 for bound in bounds})},
        ]
        choices = [m.FieldCondition(key=key, **test) for test in tests] + [
            m.FieldCondition(key="when", range=m.DatetimeRange(**{bound: self.choice(DATES) for bound in bounds})),
            m.IsEmptyCondition(is_empty=m.PayloadField(key=key)),
            m.IsNullCondition(is_null=m.PayloadField(key=key)),
            m.HasIdCondition(has_id=self.some_ids(30)),
        ]
        return self.filter(depth + 1) if depth < 2 and self.random() < 0.2 else self.choice(choices)

    def filter(self, depth=0):
        clauses = self.sample(["must", "should", "must_not"], self.randint(1, 2))
        return m.Filter(**{clause: self.some(lambda: self.condition(depth), 3) for clause in clauses})

    def view(self):
        keys = self.sample(SELECTORS, self.randint(1, 3))
        payload = self.choice([True, True, False, keys, m.PayloadSelectorExclude(exclude=keys)])
        return {"with_payload": payload, "with_vectors": self.random() < 0.5}

    def query(self, stored):
        vector = self.vector()
        mmr = m.Mmr(diversity=self.maybe(lambda: self.uniform(0, 0.9)), candidates_limit=self.maybe(lambda: self.randint(1, 30)))
        query = self.choice([vector, vector, m.NearestQuery(nearest=vector, mmr=mmr), None, self.choice(stored or [vector])])
        return {
            "query": query,
            "using": self.name or None,
            "limit": self.randint(1, 15),
            "offset": self.maybe(lambda: self.randint(0, 5)),
            "score_threshold": None if query is None else self.maybe(lambda: self.uniform(-0.5, 2), 0.3),
        }

    def operation(self, reference, name):
        """Returns the name of a method of the client, and its arguments."""
        records = reference.scroll(name, limit=1000, with_vectors=True)[0]
        stored = [record.id for record in records]
        with_vector = [record.id for record in records if record.vector]
        filter = self.maybe(self.filter, 0.8)
        selection = self.sample(stored, min(3, len(stored))) if stored and self.random() < 0.5 else self.filter()
        ids = self.some_ids(20)
        batch = m.Batch(ids=ids, vectors={self.name: [self.vector() for _ in ids]}, payloads=[self.payload() for _ in ids])
        requests = self.some(lambda: m.QueryRequest(**self.query(with_vector), filter=filter, with_payload=True), 3)
        nested = {"payload": self.fields(["size", "tags"]), "key": self.choice(["meta", "meta.deep", "color"])}
        weighted = [
            (5, "upsert", {"points": [self.point(id) for id in ids]}),
            (1, "upsert", {"points": batch}),
            (1, "delete", {"points_selector": self.choice([self.some_ids(), selection])}),
            (2, "set_payload", {"payload": self.payload(), "points": selection}),
            (1, "set_payload", {**nested, "points": selection}),
            (1, "overwrite_payload", {"payload": self.payload(), "points": self.some_ids(1)}),
            (1, "delete_payload", {"keys": self.sample(SELECTORS, 2), "points": selection}),
            (0.3, "clear_payload", {"points_selector": selection}),
            (2, "retrieve", {"ids": self.some_ids(), **self.view()}),
            (5, "count", {"count_filter": filter}),
            (8, "scroll", {"scroll_filter": filter, "limit": self.randint(1, 40), "offset": self.maybe(lambda: self.choice(self.ids)), **self.view()}),
            (8, "query_points", {**self.query(with_vector), "query_filter": filter, **self.view()}),
            (1, "query_batch_points", {"requests": requests}),
        ]
        return self.choices(weighted, [weight for weight, *_ in weighted])[0][1:]


def call(client, method, name, arguments):
    try:
        return getattr(client, method)(name, **arguments)
    except KeyError:
        return "no such point"
    except Exception as error:
        if getattr(error, "status_code", None) == 404 and b"No point with id" in error.content:
            return "no such point"
        raise


def compare(actual, expected, path="result"):
    if hasattr(expected, "model_dump"):
        actual, expected = (each.model_dump(exclude={"version", "operation_id"}) for each in (actual, expected))
    assert type(actual) is type(expected) or {type(actual), type(expected)} == {int, float}, (path, actual, expected)
    if isinstance(expected, dict):
        assert actual.keys() == expected.keys(), (path, actual, expected)
        for key in expected:
            compare(actual[key], expected[key], f"{path}.{key}")
    elif isinstance(expected, (list, tuple)):
        assert len(actual) == len(expected), (path, actual, expected)
        for at, pair in enumerate(zip(actual, expected)):
            compare(*pair, f"{path}[{at}]")
    else:
        is_close = isinstance(expected, float) and math.isclose(actual, expected, abs_tol=1e-4)
        assert is_close or actual == expected, (path, actual, expected)


def main(first_seed, seeds, steps):
    clients = [QdrantClient(URL, api_key=API_KEY, timeout=60), QdrantClient(":memory:")]
    counts = Counter()
    for seed in range(first_seed, first_seed + seeds):
        generator, name = Generator(seed), f"random-{seed}"
        params = m.VectorParams(size=DIMENSION, distance=generator.distance)
        for client in clients:
            client.create_collection(name, {generator.name: params} if generator.name else params)
        for step in range(steps + 1):
            everything = ("scroll", {"limit": 999_999_999, "with_vectors": True})
            method, arguments = everything if step == steps else generator.operation(clients[1], name)
            try:
                compare(*(call(client, method, name, arguments) for client in clients))
            except Exception:
                print(f"seed {seed}, step {step}: {method} {arguments}", file=sys.stderr)
                raise
            counts[method] += 1
        assert clients[0].delete_collection(name)
    print(f"{counts.total()} operations had equal results: {dict(counts)}")


main(*map(int, sys.argv[1:]))
