/** Converts between component args (camelCase) and the file format (snake_case). Pure. */
import { camelCase, clusterSpecSchema, fromWire, isMap, type Problem, snakeCase } from "@quorumkit/schema";

/** Converts a map in file format to component args. The component validates them. */
export function argsFromWire(wire: unknown): unknown {
  return fromWire(clusterSpecSchema, wire).value;
}

/** Converts a problem's path to arg names: `api.tls_port` -> `api.tlsPort`. */
export function argsPath(problem: Problem): string {
  return problem.path.split(".").map(camelCase).join(".");
}

/** Returns the value of an option (`storage.wal_dir`) under either spelling, or undefined if it is unset. */
export function optionAt(args: object, option: string): unknown {
  return option
    .split(".")
    .reduce((map: unknown, key) => (isMap(map) ? (map[camelCase(key)] ?? map[snakeCase(key)]) : undefined), args);
}

/**
 * Whether the args enable user-provided node-to-node certificates. An Output counts as false, so the kit issues certificates
 * that may go unused.
 */
export function hasOwnCertificates(args: object): boolean {
  return optionAt(args, "p2p.tls.enabled") === true;
}
