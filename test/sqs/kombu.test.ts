/** kombu's own SQS integration tests, unmodified. Their credentials are fixed, so authentication is disabled. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { tryRun } from "../support/command.ts";
import { startSingleNode } from "./deployment.ts";
import { kombuTests, python } from "./python.ts";

/** The test edits GoAws's 404 response to a second DeleteMessage. SQS and moto respond with 200, which has no `Error`. */
const expectsGoAws = /^KeyError: 'Error'$/;

const expectedFailures: Record<string, RegExp> = {
  // The SNS client expects XML.
  "test_SQSBaseExchangeTypes::test_fanout": /^botocore\.parsers\.ResponseParserError: .* invalid XML/,
  "test_ack_invalid_receipt_with_backoff[InvalidParameterValue]": expectsGoAws,
  "test_ack_invalid_receipt_with_backoff[ReceiptHandleIsInvalid]": expectsGoAws,
};

test("kombu's tests pass, except those that need SNS or GoAws", async (t) => {
  const env = await startSingleNode(t);
  const { hostname, port } = new URL(env.ADDRESS);
  const { stdout, stderr } = await tryRun(
    python,
    ["-m", "pytest", "-q", "-rfE", "--tb=short", "-Wignore", "-p", "no:cacheprovider", "t/integration/test_sqs.py"],
    // pytest truncates its summary to the width of the terminal.
    { cwd: kombuTests, env: { ...env, SQS_HOST: hostname, SQS_PORT: port, COLUMNS: "500" }, timeout: 900_000 },
  );
  const failures = [...stdout.matchAll(/^(?:FAILED|ERROR) \S+?::(\S+) - (.*)$/gm)];
  assert.deepEqual(failures.map(([, name]) => name).sort(), Object.keys(expectedFailures).sort(), stdout + stderr);
  for (const [, name = "", message = ""] of failures) assert.match(message, expectedFailures[name] as RegExp, name);
  assert.match(stdout, /_ test_SQSBaseExchangeTypes.test_fanout _(?:(?!\n__)[^])*SQS\/SNS\.py/);
  assert.match(stdout, /\b3 failed, 39 passed/);
});
