import assert from "node:assert/strict";
import { test } from "node:test";
import { unknownValue } from "../../components/provider/core/values.ts";
import { describeChange } from "./values.ts";

const peers = (...ids: string[]) => ids.map((id, index) => ({ id, port: 8080 + index }));

test("formats values as JSON, and labels missing and unknown values", () => {
  assert.deepEqual(describeChange("api.port", 8080, undefined), [
    { option: "api.port", before: "8080", after: "(none)" },
  ]);
  const [row] = describeChange("api.port", undefined, unknownValue);
  assert.deepEqual(row, { option: "api.port", before: "(none)", after: "(known only during the update)" });
});

test("reports only added, removed and changed items of lists with IDs", () => {
  assert.deepEqual(describeChange("peers", peers("a", "b"), peers("a", "b", "c")), [
    { option: "peers", before: "without c", after: "with c" },
  ]);
  assert.deepEqual(describeChange("peers", peers("a", "b", "c"), [{ id: "b", port: 9000 }]), [
    { option: "peers", before: "with a, c", after: "without a, c" },
    { option: "peers.b.port", before: "8081", after: "9000" },
  ]);
  assert.deepEqual(
    describeChange(
      "peers",
      peers("a", "b"),
      peers("b", "a").map(({ id }) => peers("a", "b").find((peer) => peer.id === id)),
    ),
    [
      {
        option: "peers",
        before: '[{"id":"a","port":8080},{"id":"b","port":8081}]',
        after: '[{"id":"b","port":8081},{"id":"a","port":8080}]',
      },
    ],
  );
});

test("shows other lists in full", () => {
  assert.deepEqual(describeChange("hosts", ["a"], ["a", "b"]), [
    { option: "hosts", before: '["a"]', after: '["a","b"]' },
  ]);
});
