/**
 * Type declarations for the published, bundled runtime. They reference no package that a project would have to install.
 * published.test.ts checks them against the exports of index.ts.
 */
import type { NodeConfig, Problem } from "@quorumkit/schema";

/** A config problem and its location: `node.yaml:12:3`, `environment variable PORT`, or just the file. */
export interface LocatedProblem extends Problem {
  where: string;
}

/** The config is invalid. Contains all problems. */
export declare class ConfigError extends Error {
  readonly problems: readonly LocatedProblem[];
  constructor(problems: readonly LocatedProblem[]);
}

/** A startup phase failed. The earlier phases have been stopped. */
export declare class StartError extends Error {
  readonly phase: string;
  /** The stable error code, if there is one. */
  readonly code: string | undefined;
  constructor(phase: string, cause: unknown);
}

/** Config files, each overriding the previous ones, and environment variables that override the files. */
export interface ConfigSource {
  file: string | readonly string[];
  environment?: Readonly<Record<string, string | undefined>>;
}

/** Overrides the ports in the config. 0 selects a free port. */
export interface PortOverrides {
  api?: number;
  tls?: number;
  metrics?: number;
  p2p?: number;
}

/** Options that are not part of the config. */
export interface StartOptions {
  /** The files to read on a reload. If unset, reloads are disabled. */
  configFile?: string | readonly string[];
  environment?: Readonly<Record<string, string | undefined>>;
  ports?: PortOverrides;
  drainNoticeMilliseconds?: number;
  /** How long a keep-alive connection must be idle before a stopping node closes it. Default 1,000. */
  idleGraceMilliseconds?: number;
  /** Aborts a startup that is waiting for other members. */
  stop?: AbortSignal;
}

/** A running node. */
export interface RunningNode {
  /** The URL of the API, for example `http://127.0.0.1:8080`. */
  url: string;
  apiPort: number | undefined;
  tlsPort: number | undefined;
  /** Undefined if monitoring is disabled. */
  metricsPort: number | undefined;
  config: { readonly current: NodeConfig; readonly checksum: string; reload: () => Promise<{ outcome: string }> };
  /** Drains and stops the node. Idempotent. */
  stop: () => Promise<void>;
}

export declare const version: string;
export declare function describeLocated(problem: LocatedProblem): string;
/** @throws ConfigError with all problems */
export declare function loadConfig(source: ConfigSource): Promise<{ config: NodeConfig; checksum: string }>;
/**
 * Validates the config files without reading the credential files.
 * @throws ConfigError with all problems
 */
export declare function checkConfig(
  source: ConfigSource,
): Promise<{ config: NodeConfig; warnings: readonly LocatedProblem[] }>;
/**
 * Starts a node in this process.
 * @throws StartError, ConfigError
 */
export declare function startNode(config: NodeConfig, options?: StartOptions): Promise<RunningNode>;
