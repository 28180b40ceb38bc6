/** Between the args of components and the form that files have. Pure. */
import { camelCase, clusterSpecSchema, fromWire, isMap, type Problem, snakeCase } from "@quorumkit/schema";

/** A map as a file has it, in the names of the component args. It is checked when the component gets it. */
export function argsFromWire(wire: unknown): unknown {
  return fromWire(clusterSpecSchema, wire).value;
}

/** The path of a problem in the names of the component args: `api.tls_port` -> `api.tlsPort`. */
export function argsPath(problem: Problem): string {
  return problem.path.split(".").map(camelCase).join(".");
}

/** The value that args have of an option (`storage.wal_dir`), under either name; undefined where there is none. */
export function optionAt(args: object, option: string): unknown {
  return option
    .split(".")
    .reduce((map: unknown, key) => (isMap(map) ? (map[camelCase(key)] ?? map[snakeCase(key)]) : undefined), args);
}

/**
 * Whether args turn on certificates of their own for the traffic between nodes. Where only an Output knows, they don't: those
 * of the kit are issued, and may stay unused.
 */
export function hasOwnCertificates(args: object): boolean {
  return optionAt(args, "p2p.tls.enabled") === true;
}
