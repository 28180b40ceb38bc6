"""The steps of LangChain's getting-started page for Qdrant. The test compares the output with that for `:memory:`."""

from uuid import NAMESPACE_URL, uuid5

from common import API_KEY, DIMENSION, TEXTS, URL, connect, embed
from langchain_core.documents import Document
from langchain_core.embeddings import Embeddings
from langchain_qdrant import QdrantVectorStore
from qdrant_client import models


class Words(Embeddings):
    def embed_documents(self, texts):
        return [embed(text) for text in texts]

    def embed_query(self, text):
        return embed(text)


def show(documents):
    print([(document.page_content, sorted(document.metadata.items())) for document in documents])


client = connect()
client.create_collection("langchain", models.VectorParams(size=DIMENSION, distance=models.Distance.COSINE))
store = QdrantVectorStore(client=client, collection_name="langchain", embedding=Words())
documents = [Document(page_content=text, metadata=metadata) for text, metadata in TEXTS]
ids = [str(uuid5(NAMESPACE_URL, text)) for text, _ in TEXTS]
store.add_documents(documents=documents, ids=ids)
print(store.delete(ids=[ids[3]]))
show(store.get_by_ids(ids[2:]))
show(store.similarity_search("who elects a leader", k=2))
print([round(score, 4) for _, score in store.similarity_search_with_score("majority vote", k=3)])
source = models.FieldCondition(key="metadata.source", match=models.MatchValue(value="blog"))
show(store.similarity_search("leader", k=3, filter=models.Filter(should=[source])))
show(store.as_retriever(search_type="mmr", search_kwargs={"k": 3}).invoke("a leader"))
threshold = {"score_threshold": 0.7}
show(store.as_retriever(search_type="similarity_score_threshold", search_kwargs=threshold).invoke("raft leader vote"))

options = {"location": URL, "api_key": API_KEY, "collection_name": "langchain-named", "vector_name": "dense"}
options.update(content_payload_key="body", metadata_payload_key="about", distance=models.Distance.EUCLID)
for _ in range(2):
    named = QdrantVectorStore.from_documents(documents, Words(), ids=ids, force_recreate=True, **options)
show(named.max_marginal_relevance_search("sourdough", k=2))
