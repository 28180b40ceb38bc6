/** Runs schemathesis against a node. */
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { tryRun } from "../support/command.ts";
import { testSeed } from "../support/random.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { ensureSchemathesis } from "../support/toolchain.ts";

interface Operation {
  security: object[];
  "x-repeated"?: boolean;
  parameters?: { name: string; example?: unknown }[];
  requestBody?: { content: Record<string, { example?: unknown }> };
}

export interface OpenApiDocument {
  paths: Record<string, Record<string, Operation>>;
}

/** A request that succeeds: its body, and its path, query and header parameters by name. */
export interface Example {
  body?: unknown;
  [parameter: string]: unknown;
}

/** By operation, for example `GET /api/v1/kv/{key}`. */
export type Examples = Record<string, Example>;

interface SchemathesisInput {
  document: OpenApiDocument;
  examples: Examples;
  /** The operations that another run tests fully. */
  repeated: ReadonlySet<string>;
}

interface SchemathesisResult {
  code: number;
  report: string;
  /** The statuses that each operation of the document responded with. */
  statuses: Map<string, Set<number>>;
}

export function listOperations({ paths }: OpenApiDocument): Map<string, Operation> {
  return new Map(
    Object.entries(paths).flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, operation]) => [`${method.toUpperCase()} ${path}`, operation] as const),
    ),
  );
}

/** Generated requests rarely name existing data. Schemathesis sends the examples first, and derives other requests from them. */
function addExamples(operations: ReadonlyMap<string, Operation>, examples: Examples): void {
  for (const [name, { body, ...parameters }] of Object.entries(examples)) {
    const operation = operations.get(name);
    if (operation === undefined) throw new Error(`the document has no operation ${name}`);
    for (const parameter of operation.parameters ?? []) parameter.example = parameters[parameter.name];
    for (const media of Object.values(operation.requestBody?.content ?? {})) media.example = body;
  }
}

export async function runSchemathesis(
  node: { url: string; adminToken: string },
  { document: original, examples, repeated }: SchemathesisInput,
): Promise<SchemathesisResult> {
  const document = structuredClone(original);
  const operations = listOperations(document);
  addExamples(operations, examples);
  for (const [name, operation] of operations) {
    operation["x-repeated"] = repeated.has(name);
    // The empty requirement applies only if authentication is disabled, and ignored_auth skips operations that have it.
    operation.security = operation.security.filter((requirement) => Object.keys(requirement).length > 0);
  }
  using folder = temporaryFolder();
  const responses = join(folder.path, "responses.jsonl");
  writeFileSync(responses, "");
  writeFileSync(join(folder.path, "openapi.json"), JSON.stringify(document));
  // Python writes a cache beside the file.
  copyFileSync(join(import.meta.dirname, "hooks.py"), join(folder.path, "hooks.py"));
  // The script in the virtual environment names the folder in which the environment was built.
  const args = [
    "-c",
    "from schemathesis.cli import schemathesis; schemathesis()",
    "--config-file",
    join(import.meta.dirname, "schemathesis.toml"),
    "run",
    "openapi.json",
    "--url",
    node.url,
    "--seed",
    String(testSeed),
  ];
  const env = {
    HOME: folder.path,
    ADMIN_TOKEN: node.adminToken,
    SCHEMATHESIS_HOOKS: "hooks.py",
    // The order of Python's sets would otherwise differ between runs with the same seed.
    PYTHONHASHSEED: "0",
  };
  const { code, stdout, stderr } = await tryRun(await ensureSchemathesis(), args, {
    cwd: folder.path,
    env,
    timeout: 1_800_000,
  });
  const statuses = new Map([...operations.keys()].map((name) => [name, new Set<number>()]));
  for (const line of readFileSync(responses, "utf8").split("\n").filter(Boolean)) {
    const { operation, status } = JSON.parse(line) as { operation: string; status: number };
    statuses.get(operation)?.add(status);
  }
  return { code, report: stdout + stderr, statuses };
}
