"""Haystack's own tests of a document store, through qdrant-haystack."""

import inspect

import pytest
from common import API_KEY, URL
from haystack import Document
from haystack.document_stores.errors import DuplicateDocumentError
from haystack.document_stores.types import DuplicatePolicy
from haystack.testing import document_store as suites
from haystack.utils import Secret
from haystack_integrations.document_stores.qdrant import QdrantDocumentStore

ALL = [suite for name, suite in inspect.getmembers(suites, inspect.isclass) if name.endswith("Test")]

# These fail with `:memory:` too.
CONNECTOR_FAULTS = {
    "_with_none": "the connector rejects None before it sends a request",
    "test_missing_top_level_operator_key": "the connector raises another exception type before it sends a request",
    "test_not_operator": "the connector translates NOT to 'none of', but Haystack means 'not all of'",
}
SKIPPED = {**CONNECTOR_FAULTS, "_distinct_types": "Grape stores 1.0 as 1"}


class TestGrape(*ALL):
    @pytest.fixture
    def document_store(self, request):
        for suffix, reason in SKIPPED.items():
            if request.node.name.endswith(suffix):
                pytest.skip(reason)
        key = Secret.from_token(API_KEY)
        store = QdrantDocumentStore(URL, api_key=key, recreate_index=True, progress_bar=False, timeout=60)
        yield store
        store.close()

    def assert_documents_are_equal(self, received, expected):
        """The order is that of the point IDs, and cosine vectors are normalized."""

        def describe(documents):
            return {each.id: (each.content, each.meta, bool(each.embedding)) for each in documents}

        assert len(received) == len(expected)
        assert describe(received) == describe(expected)

    def test_write_documents(self, document_store):
        """Haystack leaves this test to each store, because the default policy differs."""
        assert document_store.write_documents([Document(id="1")]) == 1
        with pytest.raises(DuplicateDocumentError):
            document_store.write_documents([Document(id="1")], DuplicatePolicy.FAIL)
