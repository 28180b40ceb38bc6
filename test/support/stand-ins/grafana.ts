/**
 * A stand-in for Grafana. It reads the provisioning files on each request and is healthy if they are complete and valid. It
 * renders nothing and queries no data source.
 * - GET /api/health: like Grafana's; 503 with the problems if there are any.
 * - GET /api/provisioned: data sources, dashboards and problems.
 */
import { accessSync, constants, existsSync, readdirSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import process from "node:process";
import { parse } from "yaml";

const provisioning = process.env["GF_PATHS_PROVISIONING"] ?? "/etc/grafana/provisioning";
const data = process.env["GF_PATHS_DATA"] ?? "/var/lib/grafana";
const port = Number(process.env["GF_SERVER_HTTP_PORT"] ?? 3000);

interface Provisioned {
  datasources: { name: string; uid: string; type: string; url: string }[];
  dashboards: { uid: string; title: string; file: string }[];
  problems: string[];
}

type Document = Record<string, unknown>;

function read(): Provisioned {
  const problems: string[] = [];
  const datasources = readConfigs("datasources", problems).flatMap(({ file, document }) =>
    toList(document["datasources"]).map((source) => {
      const [name, uid, type, url] = ["name", "uid", "type", "url"].map((key) => text(source[key]));
      if (!name || !type || !url) problems.push(`${file}: a data source needs a name, a type and a url`);
      return { name: name ?? "", uid: uid ?? "", type: type ?? "", url: url ?? "" };
    }),
  );
  const dashboards = readConfigs("dashboards", problems).flatMap(({ file, document }) =>
    toList(document["providers"]).flatMap((provider) => {
      const { path } = (provider["options"] ?? {}) as { path?: unknown };
      return readDashboards(file, text(path), problems);
    }),
  );
  if (datasources.length === 0) problems.push(`${provisioning}/datasources: there is no data source`);
  if (dashboards.length === 0) problems.push(`${provisioning}/dashboards: there is no dashboard`);
  problems.push(...findDuplicates("data source", datasources), ...findDuplicates("dashboard", dashboards));
  for (const { file, uid } of dashboards.flatMap(findUsedSources)) {
    if (!datasources.some((source) => source.uid === uid)) problems.push(`${file}: there is no data source ${uid}`);
  }
  checkWritable(problems);
  return { datasources, dashboards: dashboards.map(({ uid, title, file }) => ({ uid, title, file })), problems };
}

/** Reads the YAML files of one provisioning kind. */
function readConfigs(kind: string, problems: string[]): { file: string; document: Document }[] {
  const folder = join(provisioning, kind);
  const names = existsSync(folder) ? readdirSync(folder).filter((name) => /\.ya?ml$/.test(name)) : [];
  return names.flatMap((name) => {
    const file = join(folder, name);
    const document = attempt(file, problems, () => parse(expand(readFileSync(file, "utf8"))) as Document);
    if (document !== undefined && document["apiVersion"] !== 1) problems.push(`${file}: apiVersion is not 1`);
    return document === undefined ? [] : [{ file, document }];
  });
}

interface Dashboard {
  uid: string;
  title: string;
  file: string;
  document: Document;
}

function readDashboards(provider: string, path: string | undefined, problems: string[]): Dashboard[] {
  if (path === undefined || !existsSync(path)) {
    problems.push(`${provider}: there is no folder ${path ?? "(no path)"}`);
    return [];
  }
  // Like Grafana, skip folders that start with a dot. Kubernetes keeps the targets of its symlinks there.
  const files = readdirSync(path, { recursive: true, encoding: "utf8" }).filter((name) => /^[^.].*\.json$/.test(name));
  return files.sort().flatMap((name) => {
    const file = join(path, name);
    const document = attempt(file, problems, () => JSON.parse(readFileSync(file, "utf8")) as Document);
    if (document === undefined) return [];
    const uid = text(document["uid"]);
    const title = text(document["title"]);
    if (!uid || !title) problems.push(`${file}: a dashboard needs a uid and a title`);
    return [{ uid: uid ?? "", title: title ?? "", file, document }];
  });
}

/** Returns the data sources that panels reference, except variables (`$source`) and built-in ones, which need no provisioning. */
function findUsedSources({ file, document }: Dashboard): { file: string; uid: string }[] {
  return [...JSON.stringify(document).matchAll(/"datasource":\{[^{}]*"uid":"([^"]+)"/g)]
    .map(([, uid = ""]) => uid)
    .filter((uid) => !uid.startsWith("$") && !/^(grafana|-- .* --|-100)$/.test(uid))
    .map((uid) => ({ file, uid }));
}

function findDuplicates(what: string, things: readonly { uid: string }[]): string[] {
  const uids = things.map(({ uid }) => uid).filter((uid) => uid !== "");
  return uids.filter((uid, index) => uids.indexOf(uid) !== index).map((uid) => `there are two ${what}s ${uid}`);
}

/** Grafana keeps its database in the data directory. */
function checkWritable(problems: string[]): void {
  try {
    accessSync(data, constants.W_OK);
  } catch {
    problems.push(`${data} can't be written by ${process.getuid?.() ?? "this account"}`);
  }
}

/** Expands `$NAME` and `${NAME}` from the environment, as Grafana does in these files. */
function expand(content: string): string {
  return content.replace(/\$(?:\{(\w+)\}|(\w+))/g, (_match, braced?: string, plain?: string) => {
    return process.env[braced ?? plain ?? ""] ?? "";
  });
}

function attempt<Result>(file: string, problems: string[], work: () => Result): Result | undefined {
  try {
    return work();
  } catch (error) {
    problems.push(`${file}: ${String(error)}`);
    return undefined;
  }
}

function toList(value: unknown): Document[] {
  return Array.isArray(value) ? (value as Document[]) : [];
}

function text(value: unknown): string | undefined {
  return typeof value === "string" ? value : undefined;
}

const server = createServer(({ url }, response) => {
  const { problems, ...found } = read();
  const responses: Record<string, [status: number, body: unknown]> = {
    "/api/health": [problems.length === 0 ? 200 : 503, { database: "ok", version: "12.4.9", standIn: true, problems }],
    "/api/provisioned": [200, { ...found, problems }],
  };
  const [status, body] = responses[url ?? ""] ?? [404, { message: "this stand-in for Grafana has no such page" }];
  response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
});
server.listen(port, process.env["GF_SERVER_HTTP_ADDR"]);
for (const signal of ["SIGTERM", "SIGINT"] as const) {
  process.once(signal, () => {
    server.close();
    server.closeAllConnections();
  });
}
