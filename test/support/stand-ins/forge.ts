/**
 * A fake GitHub and GitLab, since tests cannot write to the real ones: a server on 127.0.0.1 that keeps one pull request's
 * comments, issues and commit statuses in memory. Both APIs share that state. It reproduces pagination with a `link` header,
 * accounts and permissions by token, length limits, GitLab's quick actions (such as `/close`) outside code blocks, and
 * GitLab's rejection of a pending-to-pending status. It renders nothing and sends no mail, and fails only if a test injects
 * a fault.
 */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text as read } from "node:stream/consumers";

/** A comment, or an issue if it has a title. */
export interface ForgeItem {
  id: number;
  author: string;
  text: string;
  title?: string;
  closed?: boolean;
}

/** A fault for the next matching call, such as `POST /repos/acme/shop/issues/7/comments`. */
export interface ForgeFault {
  call: RegExp;
  /** Without a status, the response is the normal one. */
  status?: number;
  headers?: Readonly<Record<string, string>>;
  /** The call takes effect regardless of the response. */
  saves?: boolean;
  /** Runs before the response is sent. */
  beforeResponse?: () => Promise<void> | void;
}

/** How a CI job differs from the default pull request job. */
export interface JobOptions {
  run?: number;
  attempt?: number;
  head?: string;
  token?: keyof typeof accounts;
  fork?: boolean;
  /** The user who triggered the job. */
  sender?: string;
  /** Nightly jobs belong to no pull request. */
  nightly?: boolean;
  /** File name of the workflow on GitHub, job name on GitLab. Default: `preview`. */
  workflow?: string;
}

/** Account names by token. */
export const accounts = {
  "github-token": "github-actions[bot]",
  "gitlab-token": "project_42_bot",
  "read-token": "reader",
} as const;

type Body = Readonly<Record<string, string | undefined>>;
interface Reply {
  status: number;
  body?: unknown;
}
interface Route {
  call: RegExp;
  handle: (request: { id: number; commit: string; body: Body; author: string }) => Reply;
}

const repository = "/repos/acme/shop";
const project = "/projects/42";
const missing: Reply = { status: 404, body: { message: "Not Found" } };

export class StandInForge {
  readonly comments: ForgeItem[] = [];
  readonly issues: ForgeItem[] = [];
  /** Oldest first. */
  readonly statuses: { name: string; commit: string; state: string; description: string; url: string }[] = [];
  /** Quick actions that GitLab has run. */
  readonly carriedOut: string[] = [];
  /** All calls other than reads. */
  readonly writes: string[] = [];
  /** Matched in order. */
  readonly faults: ForgeFault[] = [];
  readonly #routes = [
    ...this.#itemRoutes(
      this.comments,
      `${repository}/issues/7/comments`,
      `${repository}/issues/comments`,
      toGithubJson,
    ),
    ...this.#itemRoutes(this.issues, `${repository}/issues`, `${repository}/issues`, toGithubJson),
    ...this.#itemRoutes(
      this.comments,
      `${project}/merge_requests/7/notes`,
      `${project}/merge_requests/7/notes`,
      toGitlabJson,
    ),
    ...this.#itemRoutes(this.issues, `${project}/issues`, `${project}/issues`, toGitlabJson),
    route("POST /graphql", ({ author }) => ({ status: 200, body: { data: { viewer: { login: author } } } })),
    route("GET /user", ({ author }) => ({ status: 200, body: { id: getUserId(author) } })),
    route(`POST ${repository}/statuses/\\w+`, ({ commit, body }) => this.#setStatus(commit, body, 140)),
    route(`GET ${repository}/commits/\\w+/statuses`, ({ commit }) => ({
      status: 200,
      body: this.statuses
        .filter((status) => status.commit === commit)
        .map(({ name, state, description, url }) => ({ context: name, state, description, target_url: url }))
        .toReversed(),
    })),
    route(`POST ${project}/statuses/\\w+`, ({ commit, body }) => {
      const again = body["state"] === "pending" && this.latestStatuses().get(body["name"] ?? "")?.state === "pending";
      const message = "Cannot transition status via :enqueue from :pending";
      return again ? { status: 400, body: { message } } : this.#setStatus(commit, body, 255);
    }),
  ];
  #lastId = 100;

  /** Returns the latest status for each name. */
  latestStatuses(): Map<string, StandInForge["statuses"][number]> {
    return new Map(this.statuses.map((status) => [status.name, status]));
  }

  /** Handles an API call. */
  respond(call: string, body: Body, token: string): Reply {
    const author = Object.entries<string>(accounts).find(([each]) => each === token)?.[1];
    if (author === undefined) return { status: 401, body: { message: `Bad credentials: ${token}` } };
    if (author === "reader" && isWrite(call)) {
      return { status: 403, body: { message: "Resource not accessible by integration" } };
    }
    const found = this.#routes.find((each) => each.call.test(call));
    const commit = /\b[\da-f]{40}\b/.exec(call)?.[0] ?? "";
    return found?.handle({ id: Number(/\d+$/.exec(call)?.[0]), commit, body, author }) ?? missing;
  }

  /** Returns the routes for comments or for issues, which work alike. */
  #itemRoutes(items: ForgeItem[], all: string, one: string, toJson: (item: ForgeItem) => object): Route[] {
    const [limit, tooLong] = all.startsWith(project) ? [1_000_000, 400] : [65_536, 422];
    const save = (status: number, item: ForgeItem, body: Body): Reply => {
      const text = body["body"] ?? body["description"] ?? item.text;
      if (text.length > limit) return { status: tooLong, body: { message: `is too long (maximum is ${limit})` } };
      item.text = all.startsWith(project) ? this.#runQuickActions(text) : text;
      if (body["title"] !== undefined) item.title = body["title"];
      if (body["state"] === "closed" || body["state_event"] === "close") item.closed = true;
      if (!items.includes(item)) items.push(item);
      return { status, body: toJson(item) };
    };
    const find = (id: number): ForgeItem | undefined => items.find((item) => item.id === id);
    return [
      route(`GET ${all}`, () => ({ status: 200, body: items.filter(({ closed }) => closed !== true).map(toJson) })),
      route(`POST ${all}`, ({ body, author }) => save(201, { id: ++this.#lastId, author, text: "" }, body)),
      route(`(?:PATCH|PUT) ${one}/\\d+`, ({ id, body }) => {
        const item = find(id);
        return item === undefined ? missing : save(200, item, body);
      }),
      route(`DELETE ${one}/\\d+`, ({ id }) => {
        const item = find(id);
        if (item !== undefined) items.splice(items.indexOf(item), 1);
        return item === undefined ? missing : { status: 204 };
      }),
    ];
  }

  #setStatus(commit: string, body: Body, limit: number): Reply {
    const { context, name = context ?? "", state = "", description = "", target_url: url = "" } = body;
    if (name.length > 255) return { status: 422, body: { message: "name is too long" } };
    if (description.length > limit) return { status: 422, body: { message: "description is too long" } };
    this.statuses.push({ name, commit, state, description, url });
    return { status: 201, body: {} };
  }

  /** Like GitLab, treats the next line of three backticks as the end of any code block. */
  #runQuickActions(text: string): string {
    return text.replace(/^```[^]+?\n```$|^\/[a-z_]+(?: .*)?$/gm, (found) => {
      if (found.startsWith("`")) return found;
      this.carriedOut.push(found);
      return "";
    });
  }
}

function route(call: string, handle: Route["handle"]): Route {
  return { call: new RegExp(`^${call}$`), handle };
}

function isWrite(call: string): boolean {
  return !/^GET |graphql$/.test(call);
}

function getUserId(author: string): number {
  return Object.values<string>(accounts).indexOf(author);
}

/** An issue's id differs from its number. */
function toGithubJson({ id, author, text, title }: ForgeItem): object {
  const item = { id, body: text, html_url: `https://github.test/${id}`, user: { login: author } };
  return title === undefined ? item : { ...item, id: id + 1_000_000, number: id, title };
}

function toGitlabJson({ id, author, text, title }: ForgeItem): object {
  const item = { id, author: { id: getUserId(author) } };
  if (title === undefined) return { ...item, body: text };
  return { ...item, id: id + 1_000_000, iid: id, title, description: text, web_url: `https://gitlab.test/${id}` };
}

export interface RunningForge extends AsyncDisposable {
  forge: StandInForge;
  /** Returns a job's environment. Its files are written to `folder`. */
  job: (name: "github" | "gitlab", folder: string, job?: JobOptions) => NodeJS.ProcessEnv;
}

export async function startForge(): Promise<RunningForge> {
  const forge = new StandInForge();
  const server = createServer((request, response) => {
    void (async () => {
      const { pathname, searchParams } = new URL(request.url ?? "", "http://127.0.0.1");
      const call = `${request.method ?? ""} ${pathname}`;
      if (isWrite(call)) forge.writes.push(call);
      const sent = (await read(request)) || "{}";
      const token = request.headers.authorization?.replace("Bearer ", "") ?? String(request.headers["private-token"]);
      const fault = forge.faults.find((each) => each.call.test(call));
      if (fault !== undefined) forge.faults.splice(forge.faults.indexOf(fault), 1);
      const works = fault?.status === undefined || fault.saves === true;
      const reply = works ? forge.respond(call, JSON.parse(sent) as Body, token) : missing;
      await fault?.beforeResponse?.();
      const status = fault?.status ?? reply.status;
      const { body, more } = paginate(reply.body, searchParams);
      response.writeHead(status, {
        "content-type": "application/json",
        ...(more ? { link: '<https://elsewhere.test/>; rel="next"' } : {}),
        ...fault?.headers,
      });
      response.end(status === 204 ? "" : JSON.stringify(fault?.status === undefined ? body : { message: "a fault" }));
    })();
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    forge,
    job: (name, folder, job = {}) => (name === "github" ? githubJob(url, folder, job) : gitlabJob(url, job)),
    [Symbol.asyncDispose]: async () => {
      server.close();
      server.closeAllConnections();
      await once(server, "close");
    },
  };
}

function paginate(body: unknown, query: URLSearchParams): { body: unknown; more: boolean } {
  if (!Array.isArray(body)) return { body, more: false };
  const size = Math.min(100, Number(query.get("per_page") ?? 20));
  const start = size * (Number(query.get("page") ?? 1) - 1);
  return { body: body.slice(start, start + size), more: body.length > start + size };
}

/** The latest commits of the branch and of its base. */
const commits = { head: "a".repeat(40), base: "b".repeat(40) };

function githubJob(url: string, folder: string, { token = "github-token", head = commits.head, ...job }: JobOptions) {
  const event = join(folder, `event-${job.run ?? 1}.json`);
  const source = { sha: head, repo: { full_name: job.fork === true ? "stranger/shop" : "acme/shop" } };
  const pull_request = { number: 7, head: source, base: { sha: commits.base } };
  const sender = { login: job.sender ?? "ada" };
  writeFileSync(event, JSON.stringify(job.nightly === true ? { sender } : { sender, pull_request }));
  return {
    GITHUB_ACTIONS: "true",
    GITHUB_API_URL: url,
    GITHUB_SERVER_URL: "https://github.test",
    GITHUB_REPOSITORY: "acme/shop",
    GITHUB_EVENT_PATH: event,
    GITHUB_SHA: "c".repeat(40),
    GITHUB_WORKFLOW_REF: `acme/shop/.github/workflows/${job.workflow ?? "preview"}.yml@refs/pull/7/merge`,
    GITHUB_JOB: "preview",
    GITHUB_RUN_ID: String(job.run ?? 1),
    GITHUB_RUN_NUMBER: String(job.run ?? 1),
    GITHUB_RUN_ATTEMPT: String(job.attempt ?? 1),
    GITHUB_STEP_SUMMARY: join(folder, "summary.md"),
    GITHUB_TOKEN: token,
  };
}

function gitlabJob(url: string, { token = "gitlab-token", head = commits.head, ...job }: JobOptions) {
  const mergeRequest = {
    CI_MERGE_REQUEST_IID: "7",
    CI_MERGE_REQUEST_SOURCE_BRANCH_SHA: head,
    CI_MERGE_REQUEST_DIFF_BASE_SHA: commits.base,
    CI_MERGE_REQUEST_PROJECT_ID: "42",
    CI_MERGE_REQUEST_SOURCE_PROJECT_ID: job.fork === true ? "43" : "42",
  };
  return {
    GITLAB_CI: "true",
    CI_API_V4_URL: url,
    CI_PROJECT_ID: "42",
    CI_PROJECT_URL: "https://gitlab.test/acme/shop",
    CI_JOB_NAME: job.workflow ?? "preview",
    CI_PIPELINE_ID: String(job.run ?? 1),
    CI_COMMIT_SHA: "c".repeat(40),
    QUORUMKIT_GITLAB_TOKEN: token,
    ...(job.nightly === true ? {} : mergeRequest),
  };
}
