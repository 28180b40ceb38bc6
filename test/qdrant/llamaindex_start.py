"""The steps of LlamaIndex's getting-started page for Qdrant. The test compares the output with that for `:memory:`."""

from common import TEXTS, connect, embed
from llama_index.core import Document, Settings, StorageContext, VectorStoreIndex
from llama_index.core.embeddings import BaseEmbedding
from llama_index.core.llms import MockLLM
from llama_index.core.vector_stores import MetadataFilter, MetadataFilters
from llama_index.vector_stores.qdrant import QdrantVectorStore


class Words(BaseEmbedding):
    def _get_text_embedding(self, text):
        return embed(text)

    def _get_query_embedding(self, query):
        return embed(query)

    async def _aget_query_embedding(self, query):
        return embed(query)


def show(nodes):
    print([(node.text, node.metadata, round(node.score, 4)) for node in nodes])


Settings.embed_model = Words()
Settings.llm = MockLLM()
client = connect()
store = QdrantVectorStore(client=client, collection_name="llamaindex")
documents = [Document(text=text, metadata=metadata, id_=f"doc-{at}") for at, (text, metadata) in enumerate(TEXTS)]
index = VectorStoreIndex.from_documents(documents, storage_context=StorageContext.from_defaults(vector_store=store))
print(index.as_query_engine().query("Who elects a leader?"))

store = QdrantVectorStore(client=client, collection_name="llamaindex")
index = VectorStoreIndex.from_vector_store(store)
for key, operator, value in [("year", ">=", 2014), ("source", "!=", "paper"), ("source", "in", ["news", "blog"])]:
    filters = MetadataFilters(filters=[MetadataFilter(key=key, operator=operator, value=value)])
    show(index.as_retriever(similarity_top_k=3, filters=filters).retrieve("a leader"))
index.delete_ref_doc("doc-0")
nodes = sorted(store.get_nodes(), key=lambda node: node.text)
store.delete_nodes([nodes[0].node_id])
print([node.text for node in store.get_nodes([node.node_id for node in nodes[:2]])])
show(index.as_retriever(similarity_top_k=10).retrieve("a leader"))
