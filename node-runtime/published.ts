/**
 * The types of the runtime as programs see them that import the published one, which is bundled. They name nothing that a
 * project has to install; published.test.ts holds them to what index.ts exports.
 */
import type { NodeConfig, Problem } from "@quorumkit/schema";

/** A problem and where it is: `node.yaml:12:3`, `environment variable PORT`, or the file alone. */
export interface LocatedProblem extends Problem {
  where: string;
}

/** The config can't be used. Carries every problem. */
export declare class ConfigError extends Error {
  readonly problems: readonly LocatedProblem[];
  constructor(problems: readonly LocatedProblem[]);
}

/** The start failed in one phase; the phases before it have been stopped again. */
export declare class StartError extends Error {
  readonly phase: string;
  /** The stable code of what went wrong, where it has one. */
  readonly code: string | undefined;
  constructor(phase: string, cause: unknown);
}

/** Where a config comes from: files, each laid over those before it, and variables over them. */
export interface ConfigSource {
  file: string | readonly string[];
  environment?: Readonly<Record<string, string | undefined>>;
}

/** Ports that take the place of those in the config; 0 takes a free one. */
export interface PortOverrides {
  api?: number;
  tls?: number;
  metrics?: number;
  p2p?: number;
}

/** What differs from the config. */
export interface StartOptions {
  /** The files that reloads read. Without one there are no reloads. */
  configFile?: string | readonly string[];
  environment?: Readonly<Record<string, string | undefined>>;
  ports?: PortOverrides;
  drainNoticeMilliseconds?: number;
  /** How long a keep-alive connection must be idle before a stopping node closes it. Default 1,000. */
  idleGraceMilliseconds?: number;
  /** Aborts when the node is to stop, for a start that waits for other members. */
  stop?: AbortSignal;
}

/** A node that runs. */
export interface RunningNode {
  /** Of the API, for example `http://127.0.0.1:8080`. */
  url: string;
  apiPort: number | undefined;
  tlsPort: number | undefined;
  /** Undefined where monitoring is off. */
  metricsPort: number | undefined;
  config: { readonly current: NodeConfig; readonly checksum: string; reload: () => Promise<{ outcome: string }> };
  /** Drains and stops; can be called twice. */
  stop: () => Promise<void>;
}

export declare const version: string;
export declare function describeLocated(problem: LocatedProblem): string;
/** @throws ConfigError with every problem at once */
export declare function loadConfig(source: ConfigSource): Promise<{ config: NodeConfig; checksum: string }>;
/** Checks the files alone, without the credential files. @throws ConfigError with every problem at once */
export declare function checkConfig(
  source: ConfigSource,
): Promise<{ config: NodeConfig; warnings: readonly LocatedProblem[] }>;
/** Starts a node in this process. @throws StartError, ConfigError */
export declare function startNode(config: NodeConfig, options?: StartOptions): Promise<RunningNode>;
