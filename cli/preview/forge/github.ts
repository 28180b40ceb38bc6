/** GitHub integration for a GitHub Actions job. */
import { readFileSync } from "node:fs";
import { type Api, connect, ForgeApiError } from "./api.ts";
import {
  readUrl,
  type Entry,
  readNumber,
  type Platform,
  type EntryStore,
  type Status,
  type ForgeContext,
  readToken,
  readVariable,
} from "./forge.ts";

/** The event that triggered the job. It has at most one of `pull_request` and `merge_group`. */
interface Event {
  sender?: { login: string };
  pull_request?: { number: number; head: { sha: string; repo: { full_name: string } | null }; base: { sha: string } };
  /** Set in a merge queue. */
  merge_group?: { head_sha: string; base_sha: string };
}

/** A comment or issue in the API's format. */
interface Item {
  id: number;
  number?: number;
  body: string | null;
  html_url: string;
  user: { login: string } | null;
  pull_request?: object;
}

/** A commit status in the API's format. */
interface StatusItem {
  context?: string;
  state: string;
  description: string | null;
  target_url: string | null;
}

const ciHint = "GitHub Actions sets it in every workflow step; outside GitHub Actions, omit `--comment github`";
const permissionsHint =
  "The job needs `permissions` with `pull-requests: write` and `statuses: write` (`issues: write` for drift); forks and " +
  "Dependabot never get them";

export function openGithub(context: ForgeContext): Platform {
  const { env } = context;
  const repository = readVariable(env, "GITHUB_REPOSITORY", ciHint);
  const id = readNumber(env, "GITHUB_RUN_ID", ciHint);
  const event = readEvent(readVariable(env, "GITHUB_EVENT_PATH", ciHint));
  const { pull_request: pull, merge_group: group } = event;
  const trusted =
    event.sender?.login !== "dependabot[bot]" && (pull === undefined || pull.head.repo?.full_name === repository);
  const token = trusted
    ? readToken(env, "GITHUB_TOKEN", "add `GITHUB_TOKEN: ${{ github.token }}` to the step's `env`")
    : "none";
  const api = connect(
    {
      name: "GitHub",
      url: readUrl(env, "GITHUB_API_URL", ciHint),
      headers: { authorization: `Bearer ${token}`, "x-github-api-version": "2022-11-28" },
      token,
      needs: permissionsHint,
    },
    context,
  );
  const repoPath = `repos/${repository}`;
  const commits = {
    head: pull?.head.sha ?? group?.head_sha ?? readVariable(env, "GITHUB_SHA", ciHint),
    base: pull?.base.sha ?? group?.base_sha ?? "",
  };
  return {
    // GitHub rejects more than 65,536 characters.
    limit: 60_000,
    commits,
    trusted,
    run: {
      // The visible run number resets if the workflow file is renamed, but the run ID only increases.
      number: id,
      attempt: readNumber(env, "GITHUB_RUN_ATTEMPT", ciHint),
      url: `${readVariable(env, "GITHUB_SERVER_URL", ciHint)}/${repository}/actions/runs/${id}`,
    },
    job: getJobId(env),
    comments:
      pull === undefined
        ? "this run does not belong to a pull request: trigger the workflow with `on: pull_request`"
        : openComments(api, repoPath, pull.number),
    issues: openIssues(api, repoPath),
    setStatus: async ({ name, state, description, url }) => {
      const status = { state, context: name, description: shorten(description), target_url: url };
      await api.request("POST", `${repoPath}/statuses/${commits.head}`, status);
    },
    listStatuses: async () => {
      const newestFirst = (await api.readAll(`${repoPath}/commits/${commits.head}/statuses`)) as StatusItem[];
      return [...new Map(newestFirst.toReversed().map((item) => [item.context, toStatus(item)])).values()];
    },
  };
}

/** The workflow is identified by its file, because workflow names need not be unique. */
function getJobId(env: NodeJS.ProcessEnv): string {
  const workflow = /([^/]+\.ya?ml)@/.exec(env["GITHUB_WORKFLOW_REF"] ?? "")?.[1] ?? env["GITHUB_WORKFLOW"];
  return [workflow, env["GITHUB_JOB"]].filter(Boolean).join("/");
}

function toStatus({ context = "", state, description, target_url }: StatusItem): Status {
  return {
    name: context,
    state: state === "success" || state === "pending" ? state : "failure",
    description: description ?? "",
    url: target_url ?? "",
  };
}

function readEvent(path: string): Event {
  try {
    return JSON.parse(readFileSync(path, "utf8")) as Event;
  } catch {
    throw new Error(`GITHUB_EVENT_PATH does not point to a readable JSON file: ${ciHint}`);
  }
}

function openComments(api: Api, repoPath: string, pull: number): EntryStore {
  const listOwn = authorFilter(api);
  return {
    list: async () => (await listOwn(`${repoPath}/issues/${pull}/comments`)).map((item) => toEntry(item)),
    create: async (body) => toSavedEntry(await api.write("POST", `${repoPath}/issues/${pull}/comments`, { body })),
    edit: async (id, body) => toSavedEntry(await api.write("PATCH", `${repoPath}/issues/comments/${id}`, { body })),
    remove: async (id) => (await api.write("DELETE", `${repoPath}/issues/comments/${id}`)) !== undefined,
  };
}

function openIssues(api: Api, repoPath: string): EntryStore {
  const listOwn = authorFilter(api);
  return {
    list: async () => {
      const items = await listOwn(`${repoPath}/issues?state=open`);
      return items.filter(({ pull_request }) => pull_request === undefined).map((item) => toEntry(item));
    },
    create: async (body, title) => toSavedEntry(await api.write("POST", `${repoPath}/issues`, { title, body })),
    edit: async (id, body, title) =>
      toSavedEntry(await api.write("PATCH", `${repoPath}/issues/${id}`, { title, body })),
    remove: async (id) => (await api.write("PATCH", `${repoPath}/issues/${id}`, { state: "closed" })) !== undefined,
  };
}

/** Returns a function that lists only the items that the token's account wrote. */
function authorFilter(api: Api): (path: string) => Promise<Item[]> {
  let login: string | undefined;
  return async (path) => {
    login ??= await findLogin(api);
    return ((await api.readAll(path)) as Item[]).filter(({ user }) => user?.login === login);
  };
}

/** `GET user` rejects job tokens, but GraphQL accepts them. On self-hosted servers it is a sibling of `v3`. */
async function findLogin(api: Api): Promise<string> {
  const response = await api.request("POST", "../graphql", { query: "{ viewer { login } }" });
  const { data } = response as { data?: { viewer: { login: string } } | null };
  if (!data) throw new ForgeApiError(`GitHub did not identify the token's owner. ${permissionsHint}`);
  return data.viewer.login;
}

function toSavedEntry(response: { body: unknown } | undefined): Entry | undefined {
  return response && toEntry(response.body as Item);
}

/** Issues are identified by number, and comments by ID. */
function toEntry({ id, number, body, html_url }: Item): Entry {
  return { id: number ?? id, text: body ?? "", url: html_url };
}

/** GitHub rejects a description that has emoji or more than 140 characters. */
function shorten(description: string): string {
  const plain = description.replace(/[\u{10000}-\u{10FFFF}]/gu, "?");
  return plain.length > 140 ? `${plain.slice(0, 139)}…` : plain;
}
