"""Runs seeded random operations on a server and on `QdrantClient(":memory:")`, and compares every result.

Usage: differential.py FIRST_SEED SEEDS STEPS ENGINE
"""

import math
import random
import sys
import uuid
import warnings
from collections import Counter
from datetime import datetime, timedelta

from common import API_KEY, URL
from qdrant_client import QdrantClient
from qdrant_client import models as m

warnings.simplefilter("ignore")
DIMENSION = 6
WORDS = ["red", "Red", "green", "blue sky", "", "żółć", 'a"b\\', "5", "x" * 200]
DATES = ["2025-12-31T23:30:00-02:00", "2026-01-01T00:00:00Z", "2026-01-01 12:00:00", "2026-03-01", "2027-01-01T00:00:00.5Z"]
KEYS = ["color", "size", "tags", "when", "meta.color", "meta.size", "meta.deep.tags", "items[].size", "meta", "missing"]
TEXT_KEYS = ["content", "page_content", "text"]
SPARSE = {"bm25": m.SparseVectorParams(modifier=m.Modifier.IDF), "splade": m.SparseVectorParams()}
SELECTORS = ["color", "meta.size", "meta.deep", "items[].size", "tags", "page_content", "content", "text", "missing"]


class Generator(random.Random):
    def __init__(self, seed, searches_sparse):
        super().__init__(seed)
        self.sparse = {} if seed % 5 == 0 else SPARSE
        self.name = ["", "dense"][seed % 2]
        self.searched = [self.name, *(self.sparse if searches_sparse else [])]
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

    def sparse_vector(self):
        indices = self.sample([*range(12), 2**32 - 1], self.randint(0, 5))
        return m.SparseVector(indices=indices, values=[self.uniform(-1, 2) for _ in indices])

    def sentence(self, most=6):
        return " ".join(self.some(lambda: self.choice(["red", "Green,", "blue", "sky", "żółć", "5", "long"]), most))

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
            "file": self.choice([self.choice(WORDS), self.randint(0, 3), self.sample(WORDS, 2), None]),
            "meta": {**self.fields(["color", "size"]), "deep": self.fields(["tags"])},
            "items": self.some(lambda: self.fields(["size", "color"]), 3),
        }
        payload.update({name: value for name, value in nested.items() if self.random() < 0.6})
        texts = [self.choice(WORDS), self.sentence(), self.sentence(), "long text " * 300, self.value()]
        payload.update({name: self.choice(texts) for name in TEXT_KEYS if self.random() < 0.4})
        return payload

    def sortable_payload(self):
        """Only one point gets these values, because Qdrant does not define the order of equal ones."""
        rank = self.choice([self.uniform(-9, 9), self.randint(-(10**9), 10**9), [self.random(), self.random()], "none"])
        seen = datetime(2026, 1, 1) + timedelta(seconds=self.uniform(0, 1e8))
        return {**self.payload(), "rank": rank, "seen": seen.isoformat()}

    def point(self, id):
        sparse = {name: self.sparse_vector() for name in self.sparse if self.random() < 0.7}
        vector = {self.name: self.vector(), **sparse} if self.name or sparse else self.vector()
        return m.PointStruct(id=id, vector=vector if self.random() < 0.9 else sparse, payload=self.maybe(self.sortable_payload, 0.95))

    def condition(self, depth):
        key = self.choice(self.choice([KEYS, KEYS, TEXT_KEYS]))
        values = self.choice([self.sample(WORDS, self.randint(0, 3)), self.sample(range(5), self.randint(1, 3))])
        bounds = self.sample(["gt", "gte", "lt", "lte"], self.randint(1, 2))
        value = self.choice([self.choice(WORDS), self.randint(0, 4), self.random() < 0.5])
        words = self.sentence(2)
        tests = [
            {"match": m.MatchValue(value=value)},
            {"match": self.choice([m.MatchText(text=words), m.MatchTextAny(text_any=words), m.MatchPhrase(phrase=words)])},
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
        return {"with_payload": payload, "with_vectors": self.choice([True, False, [self.choice([self.name, *self.sparse])]])}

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

    def order(self):
        key, start = self.choice([("rank", self.uniform(-5, 5)), ("seen", "2027-06-01T00:00:00Z")])
        return self.choice([key, m.OrderBy(key=key, direction=self.choice(list(m.Direction)), start_from=self.maybe(lambda: start))])

    def stage(self, depth=0):
        """Returns the arguments of a query with prefetches, a sparse vector or both."""
        prefetch = [self.prefetch(depth + 1) for _ in range(self.randint(1, 3))] if self.random() < [0.7, 0.2, 0][depth] else None
        common = {"prefetch": prefetch, "limit": self.randint(1, 15)}
        if prefetch and self.random() < 0.7:
            weights = [self.uniform(0.5, 2) for _ in prefetch]
            fusions = [m.FusionQuery(fusion=m.Fusion.RRF), m.RrfQuery(rrf=m.Rrf(k=self.randint(1, 60), weights=weights))]
            # The reference fuses Euclidean distances as if higher were better.
            if self.distance != m.Distance.EUCLID and depth == 0:
                fusions.append(m.FusionQuery(fusion=m.Fusion.DBSF))
            return {**common, "query": self.choice(fusions)}
        using = self.choice(self.searched)
        return {**common, "query": self.sparse_vector() if using in SPARSE else self.vector(), "using": using or None}

    def prefetch(self, depth):
        threshold = self.maybe(lambda: self.uniform(0, 1), 0.2)
        # The reference joins the `should` lists of two stages, and then returns points that the outer filter excludes.
        filter = self.maybe(lambda: m.Filter(must=[self.filter()]), 0.2)
        return m.Prefetch(**self.stage(depth), filter=filter, score_threshold=threshold)

    def operation(self, reference, name):
        """Returns the name of a method of the client, and its arguments."""
        records = reference.scroll(name, limit=1000, with_vectors=True)[0]
        stored = [record.id for record in records]
        with_vector = [record.id for record in records if isinstance(record.vector, list) or self.name in record.vector]
        filter = self.maybe(self.filter, 0.8)
        selection = self.sample(stored, min(3, len(stored))) if stored and self.random() < 0.5 else self.filter()
        ids = self.some_ids(20)
        batch = m.Batch(ids=ids, vectors={self.name: [self.vector() for _ in ids]}, payloads=[self.payload() for _ in ids])
        requests = self.some(lambda: m.QueryRequest(**self.query(with_vector), filter=filter, with_payload=True), 3)
        nested = {"payload": self.fields(["size", "tags"]), "key": self.choice(["meta", "meta.deep", "color"])}
        rare_filter = self.maybe(self.filter, 0.3)
        exact = m.SearchParams(exact=self.random() < 0.5)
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
            (8, "query_points", {**self.stage(), "offset": self.randint(0, 2), "query_filter": rare_filter, "search_params": exact, **self.view()}),
            (4, "query_points_groups", {**self.stage(), "group_by": "file", "group_size": self.randint(1, 4), "query_filter": rare_filter, **self.view()}),
            (2, "scroll", {"order_by": self.order(), "scroll_filter": rare_filter, "limit": self.randint(1, 40), **self.view()}),
            (1, "query_points", {"query": m.OrderByQuery(order_by=self.order()), "offset": self.randint(0, 2), "query_filter": rare_filter}),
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


def main(first_seed, seeds, steps, engine):
    clients = [QdrantClient(URL, api_key=API_KEY, timeout=60), QdrantClient(":memory:")]
    counts = Counter()
    for seed in range(first_seed, first_seed + seeds):
        generator, name = Generator(seed, engine != "weaviate"), f"random-{seed}"
        params = m.VectorParams(size=DIMENSION, distance=generator.distance)
        for client in clients:
            client.create_collection(name, {generator.name: params} if generator.name else params, sparse_vectors_config=generator.sparse)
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


main(*map(int, sys.argv[1:4]), sys.argv[4])
