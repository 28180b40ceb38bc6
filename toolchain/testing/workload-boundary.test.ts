import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { systemNames } from "@quorumkit/schema";
import { workloads } from "@quorumkit/schema/internal/workloads.ts";

const root = join(import.meta.dirname, "..", "..");

const sharedCode = ["components/{targets,services,resources,provider}/**/*.ts", "node-runtime/**/*.{ts,js,css}"];

/** Matches any of the names as a word, in kebab-case, snake_case or prose, and in the plural. */
function anyWord(names: readonly string[]): RegExp {
  return new RegExp(`(?<![a-z])(?:${names.map((name) => name.replaceAll("-", "[-_ ]")).join("|")})s?(?![a-z])`, "i");
}

const workloadWords = anyWord(
  workloads.flatMap(({ name, engine }) => (engine ? [name, engine.name, engine.kind] : [name])),
);
const systemWords = anyWord(systemNames);

/** Comments may name a system, because usage examples need one. */
function namesWorkload(line: string): boolean {
  const words = line.replace(/([a-z])([A-Z])/g, "$1 $2");
  return workloadWords.test(words) || (systemWords.test(words) && !/^\s*(\/\/|\/?\*)/.test(line));
}

test("the scan finds names in identifiers, strings and comments", () => {
  for (const line of ["hasModelServers(spec)", "env.QUORUMKIT_OLLAMA", '"tasks/"', "// inference", '=== "grape"']) {
    assert.ok(namesWorkload(line), line);
  }
});

test("targets, services, resources, provider, and the runtime outside workloads/ name no workload and no engine", () => {
  const files = globSync(sharedCode, {
    cwd: root,
    exclude: ["**/*.test.ts", "**/{testing,generated,node_modules,workloads}/**"],
  });
  assert.ok(files.length > 0);
  const found = files.flatMap((file) =>
    readFileSync(join(root, file), "utf8")
      .split("\n")
      .flatMap((line) => (namesWorkload(line) ? [`${file}: ${line.trim()}`] : [])),
  );
  // The one exception is a public field of /api/v1/load, which every system sends.
  assert.deepEqual(found, ["node-runtime/api/load.ts: tasks:"]);
});
