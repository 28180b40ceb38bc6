"""Answers questions about quorumkit's documentation. Usage: rag.py index | rag.py ask QUESTION"""

import json
import subprocess
import sys
import warnings
from pathlib import Path

from langchain_core.documents import Document
from langchain_ollama import ChatOllama, OllamaEmbeddings
from langchain_qdrant import QdrantVectorStore
from langchain_text_splitters import MarkdownTextSplitter

DOCS = Path("node_modules/quorumkit/docs")

# The stack listens only on localhost, so it does not use TLS.
warnings.filterwarnings("ignore", "Api key is used with an insecure connection")

stack = json.loads(subprocess.check_output(["pulumi", "stack", "output", "--json", "--show-secrets"]))
gateway = {
    "base_url": stack["gateway"],
    "client_kwargs": {"headers": {"Authorization": f"Bearer {stack['gatewayKey']}"}},
}
grape = {"url": stack["search"], "api_key": stack["searchKey"], "collection_name": "quorumkit-docs"}
embeddings = OllamaEmbeddings(model=stack["embeddingModel"], num_ctx=512, **gateway)


def index() -> None:
    pages = [Document(path.read_text("utf-8"), metadata={"source": path.name}) for path in sorted(DOCS.glob("*.md"))]
    # A token has at least one byte, so every chunk fits the model's context. Ollama may reject a text that does not.
    splitter = MarkdownTextSplitter(chunk_size=500, chunk_overlap=50, length_function=lambda text: len(text.encode()))
    chunks = splitter.split_documents(pages)
    QdrantVectorStore.from_documents(chunks, embeddings, force_recreate=True, **grape)
    print(f"Indexed {len(chunks)} chunks of {len(pages)} pages.")


def ask(question: str) -> None:
    chunks = QdrantVectorStore.from_existing_collection(embedding=embeddings, **grape).similarity_search(question, k=6)
    context = "\n\n".join(chunk.page_content for chunk in chunks)
    messages = [
        ("system", "Answer briefly, using only the excerpts. If they do not contain the answer, say so."),
        ("human", f"Excerpts from the quorumkit documentation:\n\n{context}\n\nQuestion: {question}"),
    ]
    for part in ChatOllama(model=stack["chatModel"], temperature=0, num_predict=400, **gateway).stream(messages):
        print(part.content, end="", flush=True)
    print("\n\nSources:", ", ".join(dict.fromkeys(chunk.metadata["source"] for chunk in chunks)))


match sys.argv[1:]:
    case ["index"]:
        index()
    case ["ask", question]:
        ask(question)
    case _:
        sys.exit(__doc__)
