/** GitHub integration for a GitHub Actions job. */
import { readFileSync } from "node:fs";
import { type Api, connect, Refused } from "./api.ts";
import {
  addressOf,
  type Entry,
  numberOf,
  type Platform,
  type Shelf,
  type Status,
  type Surroundings,
  tokenOf,
  variable,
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

const given = "GitHub sets it in each step of a workflow; elsewhere leave `--comment github` away";
const needs =
  "The job needs `permissions` with `pull-requests: write` and `statuses: write`, for drift `issues: write`; forks and " +
  "Dependabot never get them";

export function openGithub(surroundings: Surroundings): Platform {
  const { env } = surroundings;
  const repository = variable(env, "GITHUB_REPOSITORY", given);
  const id = numberOf(env, "GITHUB_RUN_ID", given);
  const event = readEvent(variable(env, "GITHUB_EVENT_PATH", given));
  const { pull_request: pull, merge_group: group } = event;
  const trusted =
    event.sender?.login !== "dependabot[bot]" && (pull === undefined || pull.head.repo?.full_name === repository);
  const token = trusted
    ? tokenOf(env, "GITHUB_TOKEN", "add `GITHUB_TOKEN: ${{ github.token }}` to `env` of the step")
    : "none";
  const api = connect(
    {
      name: "GitHub",
      url: addressOf(env, "GITHUB_API_URL", given),
      headers: { authorization: `Bearer ${token}`, "x-github-api-version": "2022-11-28" },
      token,
      needs,
    },
    surroundings,
  );
  const place = `repos/${repository}`;
  const commits = {
    head: pull?.head.sha ?? group?.head_sha ?? variable(env, "GITHUB_SHA", given),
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
      attempt: numberOf(env, "GITHUB_RUN_ATTEMPT", given),
      url: `${variable(env, "GITHUB_SERVER_URL", given)}/${repository}/actions/runs/${id}`,
    },
    job: jobOf(env),
    comments:
      pull === undefined
        ? "this run is of no pull request: start the workflow by `on: pull_request`"
        : openComments(api, place, pull.number),
    issues: openIssues(api, place),
    setStatus: async ({ name, state, description, url }) => {
      const status = { state, context: name, description: shorten(description), target_url: url };
      await api.ask("POST", `${place}/statuses/${commits.head}`, status);
    },
    listStatuses: async () => {
      const newestFirst = (await api.readAll(`${place}/commits/${commits.head}/statuses`)) as StatusItem[];
      return [...new Map(newestFirst.toReversed().map((item) => [item.context, statusOf(item)])).values()];
    },
  };
}

/** The workflow is identified by its file, because workflow names need not be unique. */
function jobOf(env: NodeJS.ProcessEnv): string {
  const workflow = /([^/]+\.ya?ml)@/.exec(env["GITHUB_WORKFLOW_REF"] ?? "")?.[1] ?? env["GITHUB_WORKFLOW"];
  return [workflow, env["GITHUB_JOB"]].filter(Boolean).join("/");
}

function statusOf({ context = "", state, description, target_url }: StatusItem): Status {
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
    throw new Error(`GITHUB_EVENT_PATH names no JSON file that can be read: ${given}`);
  }
}

function openComments(api: Api, place: string, pull: number): Shelf {
  const own = authorFilter(api);
  return {
    list: async () => (await own(`${place}/issues/${pull}/comments`)).map((item) => entryOf(item)),
    create: async (body) => saved(await api.write("POST", `${place}/issues/${pull}/comments`, { body })),
    edit: async (id, body) => saved(await api.write("PATCH", `${place}/issues/comments/${id}`, { body })),
    remove: async (id) => (await api.write("DELETE", `${place}/issues/comments/${id}`)) !== undefined,
  };
}

function openIssues(api: Api, place: string): Shelf {
  const own = authorFilter(api);
  return {
    list: async () => {
      const items = await own(`${place}/issues?state=open`);
      return items.filter(({ pull_request }) => pull_request === undefined).map((item) => entryOf(item));
    },
    create: async (body, title) => saved(await api.write("POST", `${place}/issues`, { title, body })),
    edit: async (id, body, title) => saved(await api.write("PATCH", `${place}/issues/${id}`, { title, body })),
    remove: async (id) => (await api.write("PATCH", `${place}/issues/${id}`, { state: "closed" })) !== undefined,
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
  const answer = await api.ask("POST", "../graphql", { query: "{ viewer { login } }" });
  const { data } = answer as { data?: { viewer: { login: string } } | null };
  if (!data) throw new Refused(`GitHub doesn't say whose token it is. ${needs}`);
  return data.viewer.login;
}

function saved(answer: { body: unknown } | undefined): Entry | undefined {
  return answer && entryOf(answer.body as Item);
}

/** Issues are identified by number, and comments by ID. */
function entryOf({ id, number, body, html_url }: Item): Entry {
  return { id: number ?? id, text: body ?? "", url: html_url };
}

/** GitHub rejects a description that has emoji or more than 140 characters. */
function shorten(description: string): string {
  const plain = description.replace(/[\u{10000}-\u{10FFFF}]/gu, "?");
  return plain.length > 140 ? `${plain.slice(0, 139)}…` : plain;
}
