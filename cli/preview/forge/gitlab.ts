/** GitLab integration for a GitLab CI job. */
import { type Api, connect, ForgeApiError } from "./api.ts";
import {
  readUrl,
  type Entry,
  readNumber,
  type Platform,
  type EntryStore,
  type ForgeContext,
  readToken,
  readVariable,
} from "./forge.ts";

/** A note or issue in the API's format. */
interface Item {
  id: number;
  iid?: number;
  body?: string;
  description?: string | null;
  web_url?: string;
  author: { id: number };
}

const ciHint = "GitLab CI sets it in every job; outside GitLab CI, omit `--comment gitlab`";
const permissionsHint =
  "QUORUMKIT_GITLAB_TOKEN must be a project access token with the `api` scope and the Developer role";

export function openGitlab(context: ForgeContext): Platform {
  const { env } = context;
  const project = readVariable(env, "CI_PROJECT_ID", ciHint);
  const pipeline = readNumber(env, "CI_PIPELINE_ID", ciHint);
  const commit = readVariable(env, "CI_COMMIT_SHA", ciHint);
  const projectUrl = readVariable(env, "CI_PROJECT_URL", ciHint);
  const pull = env["CI_MERGE_REQUEST_IID"];
  const trusted = env["CI_MERGE_REQUEST_SOURCE_PROJECT_ID"] === env["CI_MERGE_REQUEST_PROJECT_ID"];
  const token = trusted
    ? readToken(
        env,
        "QUORUMKIT_GITLAB_TOKEN",
        "create a project access token (scope `api`, role Developer) and add it as a CI/CD variable that is masked but not " +
          "protected, because merge request pipelines do not receive protected variables",
      )
    : "none";
  const api = connect(
    {
      name: "GitLab",
      url: readUrl(env, "CI_API_V4_URL", ciHint),
      headers: { "private-token": token },
      token,
      needs: permissionsHint,
    },
    context,
  );
  const path = `projects/${encodeURIComponent(project)}`;
  return {
    // GitLab rejects more than 1,000,000 characters.
    limit: 900_000,
    commits: {
      // In merged results pipelines, the job runs on a merge commit.
      head: env["CI_MERGE_REQUEST_SOURCE_BRANCH_SHA"] || commit,
      base: env["CI_MERGE_REQUEST_DIFF_BASE_SHA"] ?? "",
    },
    trusted,
    run: { number: pipeline, attempt: 1, url: `${projectUrl}/-/pipelines/${pipeline}` },
    job: env["CI_JOB_NAME"] ?? "",
    comments: pull
      ? openNotes(api, `${path}/merge_requests/${pull}/notes`, `${projectUrl}/-/merge_requests/${pull}`)
      : 'CI_MERGE_REQUEST_IID is missing: give the job `rules: [{ if: $CI_PIPELINE_SOURCE == "merge_request_event" }]`',
    issues: openIssues(api, path),
    setStatus: async ({ name, state, description, url }) => {
      const status = {
        state: state === "failure" ? "failed" : state,
        name,
        description: description.slice(0, 255),
        target_url: url,
        // Otherwise the status may be attached to a different pipeline of the same commit.
        pipeline_id: pipeline,
      };
      try {
        await api.request("POST", `${path}/statuses/${commit}`, status);
      } catch (error) {
        // GitLab returns this error if the status already has this state.
        if (!(error instanceof ForgeApiError && error.message.includes("Cannot transition status"))) throw error;
      }
    },
  };
}

function openNotes(api: Api, path: string, page: string): EntryStore {
  const listOwn = authorFilter(api);
  const toEntry = ({ id, body }: Item): Entry => ({ id, text: body ?? "", url: `${page}#note_${id}` });
  return {
    list: async () => (await listOwn(`${path}?sort=asc&order_by=created_at`)).map(toEntry),
    create: async (text) => {
      const response = await api.write("POST", path, { body: escapeQuickActions(text) });
      return response && toEntry(response.body as Item);
    },
    edit: async (id, text) => {
      const response = await api.write("PUT", `${path}/${id}`, { body: escapeQuickActions(text) });
      return response && toEntry(response.body as Item);
    },
    remove: async (id) => (await api.write("DELETE", `${path}/${id}`)) !== undefined,
  };
}

function openIssues(api: Api, project: string): EntryStore {
  const listOwn = authorFilter(api);
  const toEntry = ({ id, iid, description, web_url }: Item): Entry => {
    return { id: iid ?? id, text: description ?? "", url: web_url ?? "" };
  };
  return {
    list: async () => (await listOwn(`${project}/issues?state=opened&scope=created_by_me`)).map(toEntry),
    create: async (text, title) => {
      const response = await api.write("POST", `${project}/issues`, { title, description: escapeQuickActions(text) });
      return response && toEntry(response.body as Item);
    },
    edit: async (id, text, title) => {
      const response = await api.write("PUT", `${project}/issues/${id}`, {
        title,
        description: escapeQuickActions(text),
      });
      return response && toEntry(response.body as Item);
    },
    remove: async (id) => (await api.write("PUT", `${project}/issues/${id}`, { state_event: "close" })) !== undefined,
  };
}

/** Returns a function that lists only the items that the token's account wrote. */
function authorFilter(api: Api): (path: string) => Promise<Item[]> {
  let account: number | undefined;
  return async (path) => {
    account ??= ((await api.request("GET", "user")) as { id: number }).id;
    return ((await api.readAll(path)) as Item[]).filter(({ author }) => author.id === account);
  };
}

/**
 * GitLab executes lines such as `/merge` as quick actions, and ends a code block at a shorter fence inside a longer one. A
 * leading space prevents execution everywhere.
 */
function escapeQuickActions(text: string): string {
  return text.replace(/^\//gm, " /");
}
