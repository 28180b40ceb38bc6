/** String schemas shared by several sections. Each error message describes the expected format. */
import * as z from "zod";
import { portPattern } from "./address.ts";
import { unwrap } from "./walk.ts";
import { matching } from "./matching.ts";

/** For names of clusters, nodes and anything else that becomes a hostname or resource name. */
export const dnsLabel = () =>
  z
    .string()
    .max(63)
    .regex(/^[a-z0-9](?:[a-z0-9-]*[a-z0-9])?$/, "a DNS label: lower-case letters, digits and inner hyphens");

export const port = () => z.int().min(1).max(65535);

const paths = z.registry();

/** An absolute path on the node's host. */
export const absolutePath = () => matching(/^\/(?:[^\0]*)$/, "an absolute path").register(paths);

/** A path for a program that expands `~`. */
export const homeOrAbsolutePath = () =>
  matching(/^~?\/[^\0]*$/, "an absolute path, or one that starts with ~/").register(paths);

export const isPath = (schema: z.core.$ZodType) => paths.has(unwrap(schema));

/** A timestamp. A date alone means the start of that day in UTC, as in YAML and JavaScript. */
export const time = z.union(
  [z.iso.datetime({ offset: true }), z.iso.date()],
  "a date, or a time with a time zone, for example 2027-12-31 or 2027-12-31T23:59:59Z",
);

/** The target of a restore. */
export const timeOrLatest = z.union(
  [z.literal("latest"), z.iso.datetime({ offset: true })],
  "latest, or a time with a time zone, for example 2026-11-21T08:00:00Z",
);

/** Whether a schema describes a timestamp. */
export const isTime = (schema: z.core.$ZodType) => unwrap(schema) === time || unwrap(schema) === timeOrLatest;

/** A libp2p multiaddr; peers are `/dns4/<name>/tcp/<port>/p2p/<id>`. */
export const multiaddr = () =>
  matching(
    new RegExp(
      String.raw`^/(?:ip4|ip6|dns|dns4|dns6)/[^/\s]+/(?:tcp|udp)/${portPattern}(?:/[a-z0-9-]+(?:/[^/\s]+)?)*$`,
    ),
    "a multiaddr, for example /dns4/node-1/tcp/4001",
  );

/** A cron expression of five fields: minute, hour, day of month, month, day of week. */
export const cron = () =>
  matching(
    /^(?:@(?:hourly|daily|weekly|monthly|yearly|annually)|(?:[\d*,/-]|[A-Za-z]{3}\b)+(?: +(?:[\d*,/-]|[A-Za-z]{3}\b)+){4})$/,
    "a cron expression of five fields, for example 0 2 * * *",
  );

const quantity = "a number of cores or millicores, for example 2, 0.25 or 500m";

/** A Kubernetes CPU quantity. A number is normalized to a string with up to three decimals, so later code sees one form. */
export const cpuQuantity = () =>
  z
    .union([matching(/^(?:\d+|\d*\.\d+)m?$/, quantity), z.number().min(0, quantity).max(1e6, quantity)], quantity)
    .overwrite((cores) => (typeof cores === "number" ? String(Number(cores.toFixed(3))) : cores)) as z.ZodType<
    string,
    string | number
  >;

/** Parses a CPU quantity to a number of cores. */
export function coresOf(quantity: string): number {
  return quantity.endsWith("m") ? Number(quantity.slice(0, -1)) / 1_000 : Number(quantity);
}

/** A Kubernetes label value. */
export const labelValue = () =>
  matching(
    /^(?:[A-Za-z0-9](?:[A-Za-z0-9._-]{0,61}[A-Za-z0-9])?)?$/,
    "a label value: up to 63 letters (A to Z) and digits, with . _ - inside, for example team-a",
  );

/** A Kubernetes object name. */
export const objectName = () =>
  matching(
    /^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$/,
    "a Kubernetes object name: up to 253 lower-case letters and digits, with . - inside",
  );

/** A secret used in a header or as a signing key. It has no example, because users would copy it. */
export const token = (minLength: number) =>
  matching(
    new RegExp(String.raw`^[\x21-\x7e]{${minLength},512}$`),
    `${minLength} to 512 printable ASCII characters without spaces, such as the output of openssl rand -hex 32`,
  );

/** An IPv4 or IPv6 network, for example `10.0.0.0/8`. */
export const cidr = () =>
  z.union(
    [z.cidrv4(), z.cidrv6()],
    "a network in CIDR notation (/32 for one address), for example 10.0.0.0/8 or 10.0.0.7/32",
  );

export const bucketName = () =>
  matching(
    /^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/,
    "a bucket name: 3 to 63 lower-case letters and digits, with . - inside",
  );

/** Names of artifact repositories. A trailing `*` matches any rest, including slashes. */
export const repositoryPatterns = () => z.array(repositoryPattern()).max(256).default([]);

export const requiredRepositoryPatterns = () => z.array(repositoryPattern()).min(1).max(256);

const repositoryPattern = () =>
  z
    .string()
    .max(255)
    .regex(/^(?:\*|[a-z0-9][a-z0-9._/-]*\*?)$/, "a repository name in lower case, or a prefix followed by *");

export const lowerCaseName = () =>
  matching(/^[a-z][a-z0-9_-]{0,62}$/, "a lower-case name: a letter, then up to 62 letters, digits and _ -");

export const pemCertificate = () => matching(/-----BEGIN CERTIFICATE-----/, "a certificate in PEM format");
