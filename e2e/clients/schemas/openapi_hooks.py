"""Schemathesis hooks that restore the fixtures of API at API_URL, and log successful operations."""

import os

import fixtures
import schemathesis
from schemathesis import Case, HookContext, Response

restore = getattr(fixtures, os.environ["API"])
prepared_for: str | None = None


@schemathesis.hook
def before_call(context: HookContext, case: Case, kwargs: dict) -> None:
    global prepared_for
    if prepared_for != operation_id(case):
        prepared_for = operation_id(case)
        restore(os.environ["API_URL"], prepared_for)


@schemathesis.hook
def after_call(context: HookContext, case: Case, response: Response) -> None:
    global prepared_for
    if response.status_code >= 300 or case.method.lower() != case.operation.method.lower():
        return
    with open(os.environ["SUCCESS_LOG"], "a") as log:
        print(operation_id(case), file=log)
    if case.method.upper() == "DELETE":
        prepared_for = None


def operation_id(case: Case) -> str:
    return case.operation.definition.raw["operationId"]
