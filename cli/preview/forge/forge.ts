/** The interface that GitHub and GitLab share for publishing previews. */
import type { Commits } from "../report.ts";

/** The URL of what was written, or a human-readable reason why nothing was. */
export type WriteResult = { written: true; url: string } | { written: false; reason: string };

/** The pull request that a job belongs to, or the repository that it monitors. */
export interface Forge {
  /** Maximum `length` of a comment. */
  limit: number;
  /** The head commit of the pull request, never the merge commit that the job runs on, and its base. */
  commits: Commits;
  /** False for forks and Dependabot, which get no secrets and no write access. */
  trusted: boolean;
  /** Replaces an older verdict with "Previewing COMMIT", and sets the commit status to pending. */
  begin(): Promise<WriteResult>;
  /** Updates the comment and the commit status of this preview. */
  finish(result: { text: string; title: string; ok: boolean }): Promise<WriteResult>;
  /** Opens or updates the drift issue of this preview, and closes it if `text` is undefined. */
  reportDrift(report: { title: string; text: string | undefined }): Promise<WriteResult>;
}

export interface ForgeContext {
  env: NodeJS.ProcessEnv;
  /** Milliseconds since the epoch. */
  now: () => number;
  wait: (milliseconds: number) => Promise<void>;
}

/** A comment or an issue. */
export interface Entry {
  id: number;
  text: string;
  /** Its web URL, or empty. */
  url: string;
}

/** The comments of a pull request, or the open issues. */
export interface EntryStore {
  /** Lists only the entries that the job's account wrote. */
  list: () => Promise<Entry[]>;
  /** Returns undefined if it is unknown whether the entry was saved. List again before retrying. */
  create: (text: string, title: string) => Promise<Entry | undefined>;
  /** Like `create`. Also returns undefined if the entry has been deleted. */
  edit: (id: number, text: string, title: string) => Promise<Entry | undefined>;
  /** Deletes a comment or closes an issue. Returns false if the outcome is unknown. */
  remove: (id: number) => Promise<boolean>;
}

/** The CI run that writes. A later run has a higher number, and a re-run a higher attempt. */
export interface CiRun {
  number: number;
  attempt: number;
  url: string;
}

export type State = "pending" | "success" | "failure";

export interface Status {
  name: string;
  state: State;
  description: string;
  url: string;
}

/** The parts that differ between GitHub and GitLab. */
export interface Platform extends Pick<Forge, "limit" | "commits" | "trusted"> {
  run: CiRun;
  /** Identifies the CI job across runs: `preview.yml/preview`. Empty if the environment does not name it. */
  job: string;
  /** A string explains why commenting is impossible: the job has no pull request. */
  comments: EntryStore | string;
  issues: EntryStore;
  setStatus: (status: Status) => Promise<void>;
  /**
   * The latest status of each name on the head commit. Undefined on GitLab, where the pipeline already combines its
   * statuses.
   */
  listStatuses?: () => Promise<Status[]>;
}

/** Reads a required CI variable. `hint` explains how to set it. */
export function readVariable(env: NodeJS.ProcessEnv, name: string, hint: string): string {
  const value = env[name]?.trim() ?? "";
  if (value === "") throw new Error(`${name} is missing: ${hint}`);
  return value;
}

export function readNumber(env: NodeJS.ProcessEnv, name: string, hint: string): number {
  const value = readVariable(env, name, hint);
  if (!/^\d{1,15}$/.test(value)) throw new Error(`${name} is not a number: ${hint}`);
  return Number(value);
}

export function readUrl(env: NodeJS.ProcessEnv, name: string, hint: string): string {
  const value = readVariable(env, name, hint);
  if (!/^https?:/.test(value) || !URL.canParse(value)) throw new Error(`${name} is not a valid URL: ${hint}`);
  return value;
}

/** Reads a required token. Rejects invalid characters, because HTTP errors would quote the entire token. */
export function readToken(env: NodeJS.ProcessEnv, name: string, hint: string): string {
  const value = readVariable(env, name, hint);
  if (!/^[\x21-\x7e]+$/.test(value))
    throw new Error(`${name} contains spaces or other characters that are invalid in a token: ${hint}`);
  return value;
}
