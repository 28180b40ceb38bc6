/** Converts values from imported config files to the spec's formats: adds units to numbers and maps enum values. */
import type { Conversion } from "./types.ts";

const isCount = (value: unknown): value is number => typeof value === "number" && Number.isInteger(value) && value >= 0;

function number(expected: string, write: (value: number) => string): Conversion {
  return { expected, convert: (value) => (isCount(value) ? write(value) : undefined) };
}

/** `5000` -> `5s`, `150` -> `150ms`. */
export const milliseconds = number("a whole number of milliseconds", (value) =>
  value % 1_000 === 0 ? `${value / 1_000}s` : `${value}ms`,
);

/** `60` -> `60s`. */
export const seconds = number("a whole number of seconds", (value) => `${value}s`);

/** `2048` -> `2048Mi`. */
export const mebibytes = number("a whole number of MiB", (value) => `${value}Mi`);

/** `512` -> `512MB`. */
export const megabytes = number("a whole number of MB", (value) => `${value}MB`);

/** `10485760` -> `10Mi`. A number that is not a multiple of 1024 stays in bytes. */
export const bytes = number("a whole number of bytes", (value) => {
  if (value % 2 ** 20 === 0) return `${value / 2 ** 20}Mi`;
  return value % 2 ** 10 === 0 ? `${value / 2 ** 10}Ki` : `${value}B`;
});

/** `8` -> `"8"`, because a CPU quantity is a string. */
export const cpuQuantity: Conversion = {
  expected: "a number of cores",
  convert: (value) => (typeof value === "number" ? String(value) : typeof value === "string" ? value : undefined),
};

export function enumMapping(table: Readonly<Record<string, unknown>>): Conversion {
  return {
    expected: `one of ${Object.keys(table).join(", ")}`,
    convert: (value) => (typeof value === "string" && Object.hasOwn(table, value) ? table[value] : undefined),
  };
}

const logLevels = { debug: "debug", info: "info", warn: "warn", warning: "warn", error: "error", critical: "error" };

/** Maps the log levels of Python and the other systems. */
export const logLevel: Conversion = {
  expected: "one of DEBUG, INFO, WARNING, ERROR, CRITICAL",
  convert: (value) => (typeof value === "string" ? enumMapping(logLevels).convert(value.toLowerCase()) : undefined),
};

export function fromBoolean(whenTrue: unknown, whenFalse: unknown): Conversion {
  return {
    expected: "true or false",
    convert: (value) => (value === true ? whenTrue : value === false ? whenFalse : undefined),
  };
}

export const toList: Conversion = {
  expected: "a string",
  convert: (value) => (typeof value === "string" ? [value] : undefined),
};

export const length: Conversion = {
  expected: "a list",
  convert: (value) => (Array.isArray(value) ? value.length : undefined),
};

/** `-1` -> `1`. The direction is a separate option. */
export const magnitude: Conversion = {
  expected: "a whole number",
  convert: (value) => (typeof value === "number" && Number.isInteger(value) ? Math.abs(value) : undefined),
};

function splitAddress(value: unknown): { host: string; port: number } | undefined {
  const match =
    typeof value === "string" ? /^(?:\[(?<v6>[^\]]+)\]|(?<name>[^:]+)):(?<port>\d{1,5})$/.exec(value) : null;
  const groups = match?.groups;
  const host = groups?.["v6"] ?? groups?.["name"];
  return host === undefined ? undefined : { host, port: Number(groups?.["port"]) };
}

/** `0.0.0.0:8080` -> `0.0.0.0`. */
export const addressHost: Conversion = {
  expected: "an address and a port, for example 0.0.0.0:8080",
  convert: (value) => splitAddress(value)?.host,
};

/** `0.0.0.0:8080` -> `8080`. */
export const addressPort: Conversion = {
  expected: "an address and a port, for example 0.0.0.0:8080",
  convert: (value) => splitAddress(value)?.port,
};

/** `/ip4/node-1/tcp/4001` -> `/dns4/node-1/tcp/4001`, because a hostname is not an IP address. */
export const multiaddrs: Conversion = {
  expected: "a list of multiaddrs",
  convert: (value) =>
    Array.isArray(value)
      ? value.map((address: unknown) =>
          typeof address === "string"
            ? address.replace(/^\/ip4\/(?![\d.]+\/)/, "/dns4/").replace(/^\/ip6\/(?![0-9A-Fa-f:]+\/)/, "/dns6/")
            : address,
        )
      : undefined,
};

/** `coordinator.duckdb` -> `coordinator.db`. */
export const sqliteFile: Conversion = {
  expected: "a file path",
  convert: (value) => (typeof value === "string" ? value.replace(/\.duckdb$/, ".db") : undefined),
};
