/** Who may call what: every operation of a node's OpenAPI document, asked for by nobody and with a key of each role. */
import { randomBytes } from "node:crypto";
import { readFile } from "node:fs/promises";
import { request as requestPlain, type RequestOptions } from "node:http";
import { request as requestSecure } from "node:https";
import { readNodeConfig, type SystemName } from "@quorumkit/schema";
import { grants } from "../../node-runtime/http/access/permissions.ts";
import { openApiFile } from "../../toolchain/release/codegen/write-openapi.ts";

/** The roles that there are by default. */
const { roles } = readNodeConfig({ system: "coordinator", node: { id: "node-1" } }).value?.security.rbac ?? {
  roles: [],
};

/** Somebody who asks; nobody in particular where there is no key. */
export interface Caller {
  name: string;
  key?: string;
}

/** Nobody, and a program of each role. */
export const callers: readonly Caller[] = [
  { name: "anonymous" },
  ...roles.map(({ name }) => ({ name, key: randomBytes(24).toString("hex") })).toReversed(),
];

/** `security.api_keys` of a node that knows them. `limits` are laid over each key. */
export function keysOfCallers(limits: Readonly<Record<string, unknown>> = {}): Record<string, unknown>[] {
  return callers.flatMap(({ name, key }) => (key === undefined ? [] : [{ name, key, permissions: [name], ...limits }]));
}

/** An operation, and each way to call it; an empty one goes without a credential while `security.auth` is off. */
interface Operation {
  method: string;
  path: string;
  security: Record<string, string[]>[];
}

/** Every operation that a system describes. */
export async function readOperations(system: SystemName): Promise<Operation[]> {
  const { paths } = JSON.parse(await readFile(openApiFile(system), "utf8")) as {
    paths: Record<string, Record<string, Pick<Operation, "security">>>;
  };
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, { security }]) => ({ method: method.toUpperCase(), path, security })),
  );
}

/** What a node asks for. */
export interface Asked {
  /** `security.auth.enabled`. */
  auth: boolean;
  /** Who needs no credential for admin paths: whoever is on its machine and shows none, or whoever is there. */
  admin?: "without a key" | "everybody";
}

/** For each operation the callers who get past the guard. */
export type Table = Map<Operation, string[]>;

/** The table as the document and the default roles have it. */
export function expectedTable(operations: readonly Operation[], asked: Asked): Table {
  const passes = ({ security }: Operation, { name, key }: Caller): boolean => {
    if (security.length === 0) return true;
    const wanted = security.flatMap(({ bearer = [] }) => bearer)[0];
    // Only nodes of the cluster can sign a request.
    if (wanted === undefined) return false;
    if (security.some((way) => Object.keys(way).length === 0) && !asked.auth) return true;
    if (asked.admin === "everybody" || (asked.admin === "without a key" && key === undefined)) return true;
    return key !== undefined && grants([name], roles, wanted);
  };
  return tableOf(operations, (operation) => callers.filter((caller) => passes(operation, caller)));
}

/**
 * The table as requests find it. `connection` says how to get there, for example by which certificates. What changes
 * something has a body that no route takes, so that nothing comes of it.
 */
export async function askedTable(
  operations: readonly Operation[],
  url: string,
  connection: RequestOptions & { ca?: string } = {},
): Promise<Table> {
  const passing = new Map<Operation, Caller[]>();
  for (const operation of operations) {
    const statuses = await Promise.all(callers.map((caller) => statusOf(operation, caller, url, connection)));
    passing.set(
      operation,
      callers.filter((_, index) => statuses[index] !== 401 && statuses[index] !== 403),
    );
  }
  return tableOf(operations, (operation) => passing.get(operation) ?? []);
}

function tableOf(operations: readonly Operation[], passing: (operation: Operation) => readonly Caller[]): Table {
  return new Map(operations.map((operation) => [operation, passing(operation).map(({ name }) => name)]));
}

function statusOf(
  { method, path, security }: Operation,
  { key }: Caller,
  url: string,
  connection: RequestOptions,
): Promise<number> {
  const request = url.startsWith("https:") ? requestSecure : requestPlain;
  // The signature of nodes is looked at after the body, so there it has to be one.
  const body = method === "GET" ? "" : security.some(({ bearer }) => bearer !== undefined) ? "{" : "{}";
  const headers = {
    ...(key === undefined ? {} : { authorization: `Bearer ${key}` }),
    ...(body === "" ? {} : { "content-type": "application/json", "content-length": body.length }),
  };
  return new Promise((resolve, reject) => {
    const sent = request(`${url}${path.replaceAll(/\{\w+\}/g, "x")}`, { ...connection, method, headers, agent: false });
    sent.once("response", ({ statusCode = 0 }) => {
      // A watch has no end of its own.
      sent.destroy();
      if (statusCode === 429) reject(new Error(`${method} ${path}: a limit answers, not the guard`));
      else resolve(statusCode);
    });
    sent.once("error", reject);
    sent.end(body);
  });
}

/** The table for people, a line for all operations that are open to the same callers. */
export function printTable(table: Table): string[] {
  const lines = Map.groupBy(table, ([, passing]) =>
    callers.map(({ name }) => (passing.includes(name) ? "yes" : "-").padEnd(name.length)).join("  "),
  );
  const head = callers.map(({ name }) => name).join("  ");
  return [head, ...[...lines].map(([marks, rows]) => `${marks}  ${namesOf(rows.map(([row]) => row))}`)];
}

/** `GET /api/v1/{nodes,load}`: what has a folder in common is named together. */
function namesOf(operations: readonly Operation[]): string {
  const names = operations.map(({ method, path }) => `${method} ${path.replaceAll(/\{(\w+)\}/g, "<$1>")}`);
  const folders = Map.groupBy(names, (name) => name.slice(0, name.lastIndexOf("/") + 1));
  return [...folders]
    .map(([folder, inside]) =>
      inside.length === 1 ? inside.join("") : `${folder}{${inside.map((name) => name.slice(folder.length)).join(",")}}`,
    )
    .join(", ");
}
