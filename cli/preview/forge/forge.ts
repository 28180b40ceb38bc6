/** Where previews are written: what GitHub and GitLab have in common. */
import type { Commits } from "../report.ts";

/** Whether it is there now; where it isn't, why, for people. */
export type Written = { written: true; url: string } | { written: false; reason: string };

/** The pull request that a job belongs to, or the repository that it looks after. */
export interface Forge {
  /** The longest text of a comment, by `length`. */
  limit: number;
  /** The head commit of the pull request, never the merge commit that the job runs on, and its base. */
  commits: Commits;
  /** False for forks and Dependabot, which get no secrets and may not write. */
  trusted: boolean;
  /** "Previewing COMMIT" takes the place of an older verdict; the commit status is pending. */
  begin(): Promise<Written>;
  /** Updates the comment and the commit status of this preview. */
  finish(result: { text: string; title: string; ok: boolean }): Promise<Written>;
  /** Opens or updates the drift issue of this preview, and closes it if `text` is undefined. */
  reportDrift(report: { title: string; text: string | undefined }): Promise<Written>;
}

export interface Surroundings {
  env: NodeJS.ProcessEnv;
  /** Milliseconds since the epoch. */
  now: () => number;
  wait: (milliseconds: number) => Promise<void>;
}

/** A comment, or an issue. */
export interface Entry {
  id: number;
  text: string;
  /** Where people read it; empty where there is none. */
  url: string;
}

/** Comments of a pull request, or open issues. */
export interface Shelf {
  /** What the account of the job has written, and nobody else. */
  list: () => Promise<Entry[]>;
  /** Undefined where nobody knows whether it was saved: look, then try again. */
  create: (text: string, title: string) => Promise<Entry | undefined>;
  /** The same; also where it was deleted meanwhile. */
  edit: (id: number, text: string, title: string) => Promise<Entry | undefined>;
  /** Deletes a comment, closes an issue; false where nobody knows whether it was done. */
  remove: (id: number) => Promise<boolean>;
}

/** The run that writes. A later one has a higher number; the same one again, a higher attempt. */
export interface Run {
  number: number;
  attempt: number;
  url: string;
}

export type State = "pending" | "success" | "failure";

/** A commit status. */
export interface Status {
  name: string;
  state: State;
  description: string;
  url: string;
}

/** What differs between GitHub and GitLab. */
export interface Platform extends Pick<Forge, "limit" | "commits" | "trusted"> {
  run: Run;
  /** Identifies the CI job across runs: `preview.yml/preview`. Empty if the environment does not name it. */
  job: string;
  /** Why there is nowhere to comment: the job is of no pull request. */
  comments: Shelf | string;
  issues: Shelf;
  setStatus: (status: Status) => Promise<void>;
  /**
   * The latest status of each name on the head commit. Undefined on GitLab, where the pipeline already combines its
   * statuses.
   */
  listStatuses?: () => Promise<Status[]>;
}

/** A variable of the job; `where` says how it gets there. */
export function variable(env: NodeJS.ProcessEnv, name: string, where: string): string {
  const value = env[name]?.trim() ?? "";
  if (value === "") throw new Error(`${name} is missing: ${where}`);
  return value;
}

/** The same for a variable that is a number. */
export function numberOf(env: NodeJS.ProcessEnv, name: string, where: string): number {
  const value = variable(env, name, where);
  if (!/^\d{1,15}$/.test(value)) throw new Error(`${name} is no number: ${where}`);
  return Number(value);
}

/** The same for an address. */
export function addressOf(env: NodeJS.ProcessEnv, name: string, where: string): string {
  const value = variable(env, name, where);
  if (!/^https?:/.test(value) || !URL.canParse(value)) throw new Error(`${name} is no address: ${where}`);
  return value;
}

/** The same for a token: of one with other characters, errors of HTTP would quote the whole. */
export function tokenOf(env: NodeJS.ProcessEnv, name: string, where: string): string {
  const value = variable(env, name, where);
  if (!/^[\x21-\x7e]+$/.test(value))
    throw new Error(`${name} has spaces or other characters that no token has: ${where}`);
  return value;
}
