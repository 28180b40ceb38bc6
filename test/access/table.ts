/** The access table: every operation in a node's OpenAPI document, called anonymously and with each role's key. */
import { randomBytes } from "node:crypto";
import { readFile } from "node:fs/promises";
import { request as requestPlain, type RequestOptions } from "node:http";
import { request as requestSecure } from "node:https";
import { readNodeConfig, type SystemName } from "@quorumkit/schema";
import { grants } from "../../node-runtime/http/access/permissions.ts";
import { openApiFile } from "../../toolchain/release/codegen/write-openapi.ts";

/** The default roles. */
const { roles } = readNodeConfig({ system: "coordinator", node: { id: "node-1" } }).value?.security.rbac ?? {
  roles: [],
};

/** A client. It is anonymous if it has no key. */
export interface Caller {
  name: string;
  key?: string;
}

/** An anonymous caller, and one caller per role. */
export const callers: readonly Caller[] = [
  { name: "anonymous" },
  ...roles.map(({ name }) => ({ name, key: randomBytes(24).toString("hex") })).toReversed(),
];

/** Returns `security.api_keys` for the callers. `limits` is merged into each key. */
export function getCallerApiKeys(limits: Readonly<Record<string, unknown>> = {}): Record<string, unknown>[] {
  return callers.flatMap(({ name, key }) => (key === undefined ? [] : [{ name, key, permissions: [name], ...limits }]));
}

/** An operation and its alternative security requirements. An empty one allows anonymous calls while `security.auth` is off. */
interface Operation {
  method: string;
  path: string;
  security: Record<string, string[]>[];
}

/** Reads all operations from a system's OpenAPI document. */
export async function readOperations(system: SystemName): Promise<Operation[]> {
  const { paths } = JSON.parse(await readFile(openApiFile(system), "utf8")) as {
    paths: Record<string, Record<string, Pick<Operation, "security">>>;
  };
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, { security }]) => ({ method: method.toUpperCase(), path, security })),
  );
}

export interface AuthSettings {
  /** `security.auth.enabled`. */
  auth: boolean;
  /** Which localhost callers may use admin paths without a credential: those that send none, or all of them. */
  admin?: "without a key" | "everybody";
}

/** The callers that are authorized for each operation. */
export type AccessTable = Map<Operation, string[]>;

/** Computes the table from the OpenAPI document and the default roles. */
export function expectedTable(operations: readonly Operation[], settings: AuthSettings): AccessTable {
  const passes = ({ security }: Operation, { name, key }: Caller): boolean => {
    if (security.length === 0) return true;
    const wanted = security.flatMap(({ bearer = [] }) => bearer)[0];
    // Only nodes of the cluster can sign a request.
    if (wanted === undefined) return false;
    if (security.some((requirement) => Object.keys(requirement).length === 0) && !settings.auth) return true;
    if (settings.admin === "everybody" || (settings.admin === "without a key" && key === undefined)) return true;
    return key !== undefined && grants([name], roles, wanted);
  };
  return buildTable(operations, (operation) => callers.filter((caller) => passes(operation, caller)));
}

/**
 * Builds the table from real requests. `connection` holds request options such as certificates. Mutating requests carry an
 * invalid body, so they have no effect.
 */
export async function probeAccessTable(
  operations: readonly Operation[],
  url: string,
  connection: RequestOptions & { ca?: string } = {},
): Promise<AccessTable> {
  const passing = new Map<Operation, Caller[]>();
  for (const operation of operations) {
    const statuses = await Promise.all(callers.map((caller) => fetchStatus(operation, caller, url, connection)));
    passing.set(
      operation,
      callers.filter((_, index) => statuses[index] !== 401 && statuses[index] !== 403),
    );
  }
  return buildTable(operations, (operation) => passing.get(operation) ?? []);
}

function buildTable(
  operations: readonly Operation[],
  passing: (operation: Operation) => readonly Caller[],
): AccessTable {
  return new Map(operations.map((operation) => [operation, passing(operation).map(({ name }) => name)]));
}

function fetchStatus(
  { method, path, security }: Operation,
  { key }: Caller,
  url: string,
  connection: RequestOptions,
): Promise<number> {
  const request = url.startsWith("https:") ? requestSecure : requestPlain;
  // The peer signature is checked after the body is parsed, so those routes need valid JSON.
  const body = method === "GET" ? "" : security.some(({ bearer }) => bearer !== undefined) ? "{" : "{}";
  const headers = {
    ...(key === undefined ? {} : { authorization: `Bearer ${key}` }),
    ...(body === "" ? {} : { "content-type": "application/json", "content-length": body.length }),
  };
  // A profile records for 30 seconds by default.
  const target = `${path.replaceAll(/\{\w+\}/g, "x")}${/\/debug\/(?:pprof|profile)\/./.test(path) ? "?seconds=1" : ""}`;
  return new Promise((resolve, reject) => {
    const sent = request(`${url}${target}`, { ...connection, method, headers, agent: false });
    sent.once("response", ({ statusCode = 0 }) => {
      // A watch never ends unless it is closed.
      sent.destroy();
      if (statusCode === 429) reject(new Error(`${method} ${path}: a limit answers, not the guard`));
      else resolve(statusCode);
    });
    sent.once("error", reject);
    sent.end(body);
  });
}

/** Formats the table, with one line for all operations that are open to the same callers. */
export function formatTable(table: AccessTable): string[] {
  const lines = Map.groupBy(table, ([, passing]) =>
    callers.map(({ name }) => (passing.includes(name) ? "yes" : "-").padEnd(name.length)).join("  "),
  );
  const head = callers.map(({ name }) => name).join("  ");
  return [head, ...[...lines].map(([marks, rows]) => `${marks}  ${formatOperations(rows.map(([row]) => row))}`)];
}

/** Groups operations by path prefix: `GET /api/v1/{nodes,load}`. */
function formatOperations(operations: readonly Operation[]): string {
  const names = operations.map(({ method, path }) => `${method} ${path.replaceAll(/\{(\w+)\}/g, "<$1>")}`);
  const folders = Map.groupBy(names, (name) => name.slice(0, name.lastIndexOf("/") + 1));
  return [...folders]
    .map(([folder, inside]) =>
      inside.length === 1 ? inside.join("") : `${folder}{${inside.map((name) => name.slice(folder.length)).join(",")}}`,
    )
    .join(", ");
}
