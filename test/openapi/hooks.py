"""Hooks that schemathesis loads. They record each response, and keep the node in a state in which it serves requests."""

import json
import os
import re

import requests
import schemathesis
from schemathesis import Case, HookContext, Response
from schemathesis.core.failures import Failure
from schemathesis.openapi.checks import EnsureResourceAvailability

# Without the opposite request, the operations that are tested later would only respond with 503.
OPPOSITES: dict[str, str] = {
    "/maintenance/enable": "/maintenance/disable",
    "/read-only/enable": "/read-only/disable",
    "/drain": "/undrain",
}

purged_task_ids: set[str] = set()

schemathesis.serializer.alias("application/x-ndjson", "application/octet-stream")


@schemathesis.hook
def before_call(_context: HookContext, case: Case, _options: dict[str, object]) -> None:
    if case.meta is None:
        return
    if case.meta.phase.name == "examples":
        remove_generated_parameters(case)
    if isinstance(case.body, dict):
        replace_disruptive_values(case)


def remove_generated_parameters(case: Case) -> None:
    """Schemathesis adds random optional parameters to an example, such as If-Match, with which it may not succeed."""
    for values, parameters in ((case.query, case.operation.query), (case.headers, case.operation.headers)):
        for parameter in parameters:
            if "example" not in parameter.definition:
                values.pop(parameter.name, None)


def replace_disruptive_values(case: Case) -> None:
    """Replaces valid values that would disturb the run with other valid values."""
    wait = case.body.get("wait_seconds")
    # A claim waits for up to 30 s if no task has its types.
    if type(wait) in (int, float) and 0.01 < wait <= 3600:
        case.body["wait_seconds"] = 0.01
    model = case.body.get("model")
    if isinstance(model, str) and re.fullmatch("[!-~]{1,512}", model):
        # The other operations need this model.
        if case.path == "/api/delete" and "tiny" in model.lower():
            case.body["model"] = "deleted"
        # A request for an unknown model waits for a refresh of the catalog. The coverage phase has enough of them.
        if case.meta.phase.name == "fuzzing" and re.match("/v1/|/api/(generate|chat|embed|show)", case.path):
            case.body["model"] = "tiny"
    # A reset of another config section could disable authentication or backups.
    if case.path == "/api/v1/config/reset" and re.fullmatch("[a-z_-]{1,64}", str(case.body.get("component"))):
        case.body["component"] = "fault-tolerance"


@schemathesis.hook
def after_call(_context: HookContext, case: Case, response: Response) -> None:
    if case.method.upper() != case.operation.method.upper():
        return
    with open("responses.jsonl", "a", encoding="utf-8") as file:
        print(json.dumps({"operation": case.operation.label, "status": response.status_code}), file=file)
    if case.path.endswith("/tasks/{id}/purge") and response.status_code < 300:
        purged_task_ids.add(case.path_parameters["id"])
    for suffix, opposite in OPPOSITES.items():
        if response.status_code == 200 and case.path.endswith(suffix):
            url = response.request.url.split("?")[0].removesuffix(suffix) + opposite
            headers = {"Authorization": f"Bearer {os.environ['ADMIN_TOKEN']}"}
            requests.post(url, headers=headers, timeout=60).raise_for_status()


@schemathesis.hook
def filter_failure(_context: HookContext, failure: Failure, case: Case, _response: Response) -> bool:
    """The check knows only DELETE as a way to remove a resource, but a task is purged with POST."""
    return not (isinstance(failure, EnsureResourceAvailability) and case.path_parameters.get("id") in purged_task_ids)
