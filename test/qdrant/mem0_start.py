"""mem0 with its own BM25 vectors, and without a language model. The test compares the output with that for `:memory:`."""

import sys
from types import SimpleNamespace

import numpy
from common import DIMENSION, TEXTS, connect, embed, embed_sparse
from mem0 import Memory


class Encoder:
    """Stands in for fastembed, which would download a model."""

    def embed(self, texts):
        return [SimpleNamespace(indices=numpy.array(indices), values=numpy.array(values)) for indices, values in map(embed_sparse, texts)]


def show(response):
    print(sorted((each["memory"], round(each.get("score") or 0, 3)) for each in response["results"]))


store = {"client": connect(), "collection_name": "mem0", "embedding_model_dims": DIMENSION}
unused = {"provider": "openai", "config": {"api_key": "unused"}}
memory = Memory.from_config({"vector_store": {"provider": "qdrant", "config": store}, "embedder": unused, "llm": unused, "history_db_path": ":memory:"})
memory.embedding_model = SimpleNamespace(embed=lambda text, *_: embed(text))
memory.vector_store._bm25_encoder = Encoder()
ids = [memory.add(text, user_id="ada", metadata=metadata, infer=False)["results"][0]["id"] for text, metadata in TEXTS]
memory.add("A leader of another user", user_id="bob", infer=False)
memory.update(ids[1], "Paxos works without a leader")
memory.delete(ids[2])
show(memory.get_all(filters={"user_id": "ada"}))
show(memory.get_all(filters={"user_id": "ada", "data": {"contains": "sourdough"}}))
found = memory.search("raft leader vote", filters={"user_id": "ada"})
print(found["results"][0]["memory"])
# If the search by keyword fails, mem0 ranks by the dense vector alone.
if sys.argv[1] != "weaviate":
    show(found)
    print([hit.payload["data"] for hit in memory.vector_store.keyword_search("leader vote", filters={"user_id": "ada"})])
memory.delete_all(user_id="ada")
show(memory.get_all(filters={"user_id": "ada"}))
show(memory.get_all(filters={"user_id": "bob"}))
