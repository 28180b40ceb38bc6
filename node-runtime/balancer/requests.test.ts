import assert from "node:assert/strict";
import { test } from "node:test";
import { getRouteClasses } from "@quorumkit/schema/internal/workloads.ts";
import { parseRequestLine } from "./requests.ts";

const read = (text: string) => parseRequestLine(text, getRouteClasses("ollamamax"));
const line = (words: string) => `<190>Nov 21 10:26:12 quorumkit_request: ${words}`;

test("parses a request record", () => {
  assert.deepEqual(read(line("read read 200 0.008 PASSED,PASSED 200")), {
    kind: "read",
    status: "200",
    seconds: 0.008,
    retries: 0,
    limited: false,
    attempts: [],
  });
  assert.equal(read(line("write write 200 1.5 , 502, 504, 200"))?.retries, 2);
  assert.equal(read(line("write once 200 1.5 PASSED,PASSED 502 : 200"))?.retries, 1);
  assert.equal(read(line("read stream 200 3600.000 , 200"))?.seconds, undefined);
  assert.equal(read(line("read read 429 0.000 REJECTED, "))?.limited, true);
  assert.equal(read(line("read read 429 0.000 ,REJECTED "))?.limited, true);
  assert.equal(read(line("  400 0.000 , -"))?.kind, "other");
  for (const route of ["inference", "blobs"]) {
    const { kind, seconds } = read(line(`inference ${route} 200 12.5 , 200`)) ?? {};
    assert.deepEqual([kind, seconds], ["inference", undefined]);
  }
});

test("reports the attempts of reads and searches, with the time to the response header", () => {
  const attempts = (words: string) => read(line(words))?.attempts;
  assert.deepEqual(attempts("read read 200 9.0 , 502, 200|10.0.0.1:80, [fd00::2]:80|-, 0.020|0.001, 8.9"), [
    { address: "10.0.0.1:80", seconds: 0.001, failed: true },
    { address: "[fd00::2]:80", seconds: 0.02, failed: false },
  ]);
  assert.deepEqual(attempts("search search 499 5.0 , -|10.0.0.1:80|-|5.000"), [
    { address: "10.0.0.1:80", seconds: 5, failed: false },
  ]);
  assert.equal(read(line("read read 200 0.1 , 200|10.0.0.1:80|0.1|0.1"))?.retries, 0);
  for (const route of ["read stream", "write write", "inference inference", "admin admin", "health read"]) {
    assert.deepEqual(attempts(`${route} 200 9.0 , 200|10.0.0.1:80|9.0|9.0`), [], route);
  }
  assert.deepEqual(attempts("read read 401 0.0 , 401|10.0.0.1:80|0.0|0.0"), []);
  assert.deepEqual(attempts("read read 429 0.0 REJECTED, -|-|-|-"), []);
});

test("ignores other lines", () => {
  for (const text of ["", "hello", line("read"), line("read read abc 1 , 200")]) {
    assert.equal(read(text), undefined, text);
  }
});
