/** Generates random values of a schema in file format, for property tests. */
import fc from "fast-check";
import * as z from "zod";
import { durationBounds, formatDuration, parseDuration } from "../kit/duration.ts";
import { snakeCase } from "../kit/naming.ts";
import { parseSize, sizeBounds } from "../kit/size.ts";
import { isOptional, defaultOf, unwrap, getShape } from "../kit/walk.ts";

/** Each generated option is valid on its own. Cross-field rules are ignored. */
export function arbitraryFor(schema: z.core.$ZodType): fc.Arbitrary<unknown> {
  const inner = unwrap(schema);
  const bounds = durationBounds.get(inner);
  if (bounds !== undefined) {
    const min = parseDuration(bounds.min ?? "0s");
    const max = parseDuration(bounds.max ?? "365d");
    return fc.integer({ min, max }).map(formatDuration);
  }
  const sizes = sizeBounds.get(inner);
  if (sizes !== undefined) {
    const min = parseSize(sizes.min ?? "0B");
    return fc.integer({ min, max: Math.max(min, parseSize(sizes.max ?? "1Ti")) }).map((bytes) => `${bytes}B`);
  }
  if (inner instanceof z.ZodBoolean) return fc.boolean();
  if (inner instanceof z.ZodNumber) return arbitraryNumber(inner);
  if (inner instanceof z.ZodEnum) return fc.constantFrom(...inner.options);
  if (inner instanceof z.ZodLiteral) return fc.constantFrom(...inner.def.values);
  if (inner instanceof z.ZodArray) return fc.array(arbitraryFor(inner.def.element), lengthBounds(inner));
  if (inner instanceof z.ZodRecord) {
    const word = fc.stringMatching(/^[a-z]{1,8}$/);
    const keys = z.safeParse(inner.def.keyType, "a").success ? word : arbitraryString(inner.def.keyType);
    return fc.dictionary(keys as fc.Arbitrary<string>, arbitraryFor(inner.def.valueType), { maxKeys: 3 });
  }
  if (inner instanceof z.ZodObject) return arbitraryObject(inner);
  if (inner instanceof z.ZodUnion) return fc.oneof(...inner.def.options.map(arbitraryFor));
  return arbitraryString(inner);
}

function arbitraryObject(schema: z.ZodObject): fc.Arbitrary<unknown> {
  const fields = Object.entries(getShape(schema));
  const required = fields.filter(([, field]) => defaultOf(field) === undefined && !isOptional(field));
  return fc.record(Object.fromEntries(fields.map(([name, field]) => [snakeCase(name), arbitraryFor(field)])), {
    requiredKeys: required.map(([name]) => snakeCase(name)),
    noNullPrototype: true,
  });
}

function arbitraryNumber(schema: z.ZodNumber): fc.Arbitrary<number> {
  const min = Math.max(schema.minValue ?? -1e6, -1e6);
  const max = Math.min(schema.maxValue ?? 1e6, Math.max(min, 1e9));
  if (schema.format?.includes("int") === true) return fc.integer({ min: Math.ceil(min), max: Math.floor(max) });
  return fc.double({ min, max, noNaN: true });
}

function lengthBounds(schema: z.ZodArray): { minLength: number; maxLength: number } {
  const accepts = (length: number) =>
    !(schema.safeParse(new Array(length)).error?.issues ?? []).some(
      (issue) => issue.path.length === 0 && (issue.code === "too_small" || issue.code === "too_big"),
    );
  const lengths = [0, 1, 2, 3].filter(accepts);
  return { minLength: lengths[0] ?? 0, maxLength: lengths.at(-1) ?? 0 };
}

/** Candidates for formatted strings. Those that a schema rejects are filtered out. */
const candidateStrings = [
  "orders",
  "node-1",
  "us-west-2",
  "10.0.0.1",
  "10.0.0.0/8",
  "fd00::/8",
  "/var/lib/quorumkit",
  "/dns4/node-1/tcp/4001",
  "/ip4/0.0.0.0/tcp/4001",
  "0 2 * * *",
  "@daily",
  "500m",
  "2.5",
  "https://example.com/jwks",
  "http://10.0.0.7:8080",
  "2027-01-01T00:00:00Z",
  "2027-01-01",
  "infinity",
  "OLLAMA_NUM_PARALLEL",
  "nvidia.com/gpu",
  "512M",
  "unix:///var/run/docker.sock",
  "quorumkit/node:0.1.0",
  "some longer text of forty characters here",
  "$2b$12$abcdefghijklmnopqrstuuABCDEFGHIJKLMNOPQRSTUVWXYZabcde",
  "data:read",
  "*",
  "read",
  "100ms",
  "node-1:2380",
  "a",
  "5s",
  "user@example.com",
  "EU",
  "ECDHE-RSA-AES256-GCM-SHA384",
  "maif/",
  "delta-20261121T085200Z-88310-9f2c",
  "loss-9f2c41d07a3b",
  "data-9f2c41d07a3b",
  "owner-5be0c7a1d342",
  "x-team=shop",
  "-----BEGIN CERTIFICATE-----",
  "9f2c41d07a3b55e1",
  "delta-20261121T085200Z-88310-9f2c",
  "orders.example.com",
  "Z0123456789ABCDEFGHIJ",
  "numa-node-0",
  `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${"A".repeat(43)}`,
  "1.35",
  "203.0.113.0/24",
  "arn:aws:iam::111122223333:role/oncall",
  "https://etcd-1:2379",
  "12D3KooWEyoppNCUx8Yx66oV9fJnriXwCcXwDDUA2kj6vnc6iDEp",
  "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p",
  "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08",
];

function arbitraryString(schema: z.core.$ZodType): fc.Arbitrary<unknown> {
  const accepted = candidateStrings.filter((text) => z.safeParse(schema, text).success);
  if (accepted.length === 0)
    throw new Error("no example text fits this option: add one to schema/testing/arbitrary.ts");
  return fc.constantFrom(...accepted);
}
