"""Hybrid search in LangChain and LlamaIndex. The test compares the output with that for `:memory:`."""

from common import API_KEY, TEXTS, URL, connect, embed, embed_sparse
from langchain_core.embeddings import Embeddings
from langchain_qdrant import QdrantVectorStore, RetrievalMode, SparseEmbeddings, SparseVector
from llama_index.core.schema import TextNode
from llama_index.core.vector_stores import MetadataFilter, MetadataFilters, VectorStoreQuery
from llama_index.vector_stores.qdrant import QdrantVectorStore as LlamaIndexStore

QUERY = "raft leader vote"


class Dense(Embeddings):
    def embed_documents(self, texts):
        return [embed(text) for text in texts]

    def embed_query(self, text):
        return embed(text)


class Sparse(SparseEmbeddings):
    def embed_documents(self, texts):
        return [self.embed_query(text) for text in texts]

    def embed_query(self, text):
        indices, values = embed_sparse(text)
        return SparseVector(indices=indices, values=values)


def encode(texts):
    return tuple(zip(*map(embed_sparse, texts)))


for mode in [RetrievalMode.HYBRID, RetrievalMode.SPARSE]:
    options = {"location": URL, "api_key": API_KEY, "collection_name": f"langchain-{mode.value}", "retrieval_mode": mode}
    dense = Dense() if mode == RetrievalMode.HYBRID else None
    store = QdrantVectorStore.from_texts([text for text, _ in TEXTS], dense, sparse_embedding=Sparse(), **options)
    print([(document.page_content, round(score, 4)) for document, score in store.similarity_search_with_score(QUERY, k=3)])

store = LlamaIndexStore("llamaindex-hybrid", client=connect(), enable_hybrid=True, sparse_doc_fn=encode, sparse_query_fn=encode)
store.add([TextNode(text=text, metadata=metadata, embedding=embed(text)) for text, metadata in TEXTS])
blogs = MetadataFilters(filters=[MetadataFilter(key="source", value="BLOG", operator="text_match")])
for mode, filters in [("hybrid", None), ("sparse", None), ("hybrid", blogs)]:
    result = store.query(VectorStoreQuery(embed(QUERY), 3, query_str=QUERY, mode=mode, filters=filters))
    print([(node.text, round(score, 3)) for node, score in zip(result.nodes, result.similarities)])
