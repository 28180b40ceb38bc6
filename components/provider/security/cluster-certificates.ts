/** `quorumkit:security:ClusterCertificates`: a cluster's CA, and a certificate for each of its nodes. */
import { createHash, randomUUID, X509Certificate } from "node:crypto";
import { canonicalJson, parseDuration } from "@quorumkit/schema";
import * as z from "zod";
import { clusterCertificatesInputs } from "../../resources/host/inputs/keys.ts";
import { unknownValue } from "../core/values.ts";
import type { Handler, Properties, PropertyChange } from "../core/handler.ts";
import { readInputs } from "../core/inputs.ts";
import { createHandler } from "../core/create-handler.ts";
import { isNextGeneration } from "./random-token.ts";
import type { KeyedCertificate } from "./ca.ts";

const day = 86_400_000;

/** The CA is renewed at the latest when this much is left. */
const caRenewalWindow = 30 * day;

/** The CA is renewed with the same key, so that all its certificates stay valid. */
const caValidity = 3_650 * day;

type Inputs = z.output<typeof clusterCertificatesInputs>;

const keyedCertificateSchema = z.object({ certificate: z.string(), key: z.string() });

const outputSchema = z.object({
  caCertificate: z.string(),
  caKey: z.string(),
  /** Keyed by node ID. */
  certificates: z.record(z.string(), keyedCertificateSchema),
  /** The non-secret details of each certificate, keyed by node ID. */
  issued: z.record(z.string(), z.object({ hosts: z.array(z.string()), ends: z.string(), fingerprint: z.string() })),
});

type Outputs = z.output<typeof outputSchema>;

interface IssuancePlan {
  renewCa: boolean;
  /** Nodes that get a certificate, and why. */
  issue: { node: Inputs["nodes"][number]; cause: "new" | "hosts" | "renewal" }[];
  drop: string[];
}

/** `now` returns milliseconds since the epoch. */
export function clusterCertificates(now: () => number): Handler {
  return createHandler(clusterCertificatesInputs, {
    replacing: ["clusterName"],
    secrets: ["caKey", "certificates", "authorityKey"],
    outputs: Object.keys(outputSchema.shape),
    getId: () => randomUUID(),

    diff(_context, { old, inputs, changes }) {
      if (changes.some(({ kind }) => kind === "replace")) {
        return { changes, notes: ["creates a new CA: every node needs a new certificate"] };
      }
      if (needsNewCa(old, inputs)) {
        const note =
          "rotates the CA: the nodes keep serving while they switch to the new CA, and then stop trusting the old one";
        return { changes, notes: [note] };
      }
      const outputs = readOutputs(old);
      const plan = planIssuance(outputs, inputs, now());
      if (changes.length === 0) changes.push(...listRenewalChanges(plan));
      return { changes, notes: describePlan(plan, outputs) };
    },

    predictOutputs(old, news) {
      const inputs = readInputs(clusterCertificatesInputs, news);
      if (needsNewCa(old, inputs)) return {};
      const outputs = readOutputs(old);
      const { renewCa, issue, drop } = planIssuance(outputs, inputs, now());
      const unknownEntries = Object.fromEntries(issue.map(({ node }) => [node.id, unknownValue]));
      return {
        ...(renewCa ? {} : { caCertificate: outputs.caCertificate }),
        caKey: outputs.caKey,
        certificates: { ...without(outputs.certificates, drop), ...unknownEntries },
        issued: { ...without(outputs.issued, drop), ...unknownEntries },
      };
    },

    create: async (_context, inputs) => ({ ...inputs, ...(await createCaAndCertificates(inputs, now())) }),

    async update(_context, inputs, old) {
      const next = needsNewCa(old, inputs)
        ? createCaAndCertificates(inputs, now())
        : reconcileCertificates(readOutputs(old), inputs, now());
      return { ...inputs, ...(await next) };
    },
  });
}

function needsNewCa(old: Properties, inputs: Inputs): boolean {
  const { authorityKey } = inputs;
  return isNextGeneration(old, inputs) || (authorityKey !== undefined && authorityKey !== old["authorityKey"]);
}

function readOutputs(old: Properties): Outputs {
  return readInputs(outputSchema, old);
}

function planIssuance(
  { caCertificate, certificates, issued }: Outputs,
  { nodes, validity }: Inputs,
  now: number,
): IssuancePlan {
  const ids = new Set(nodes.map(({ id }) => id));
  const caTimeLeft = getExpiry(caCertificate) - now;
  return {
    // Certificates cannot outlive their CA, so it must remain valid for a full certificate lifetime.
    renewCa: caTimeLeft <= Math.max(caRenewalWindow, parseDuration(validity)),
    issue: nodes.flatMap((node): IssuancePlan["issue"] => {
      const before = issued[node.id];
      const current = certificates[node.id];
      if (before === undefined || current === undefined) return [{ node, cause: "new" }];
      if (canonicalJson(before.hosts) !== canonicalJson(node.hosts)) return [{ node, cause: "hosts" }];
      return now >= getRenewalTime(current.certificate) ? [{ node, cause: "renewal" }] : [];
    }),
    drop: Object.keys(issued).filter((id) => !ids.has(id)),
  };
}

/** Returns the changes that are due only to approaching expiry. */
function listRenewalChanges({ renewCa, issue }: IssuancePlan): PropertyChange[] {
  const renewed = issue.map(({ node }): PropertyChange => {
    return { path: `issued[${JSON.stringify(node.id)}].ends`, kind: "update", input: false };
  });
  return renewCa ? [{ path: "caCertificate", kind: "update", input: false }, ...renewed] : renewed;
}

function describePlan({ renewCa, issue, drop }: IssuancePlan, { caCertificate, issued }: Outputs): string[] {
  const why = {
    new: () => "",
    hosts: () => ", whose addresses have changed",
    renewal: (id: string) =>
      `: its current certificate expires on ${issued[id]?.ends.slice(0, 10) ?? "an unknown date"}, and has passed a third of its lifetime`,
  };
  const end = new Date(getExpiry(caCertificate)).toISOString().slice(0, 10);
  return [
    ...(renewCa
      ? [`renews the CA certificate, which expires on ${end}: the CA keeps its key, so all certificates stay valid`]
      : []),
    ...issue.map(({ node, cause }) => `issues a certificate for ${node.id}${why[cause](node.id)}`),
    ...drop.map((id) => `removes the certificate of ${id}`),
  ];
}

async function createCaAndCertificates(inputs: Inputs, now: number): Promise<Outputs> {
  const { certificate, key } = await createClusterCa(inputs, now, inputs.authorityKey);
  return reconcileCertificates({ caCertificate: certificate, caKey: key, certificates: {}, issued: {} }, inputs, now);
}

async function reconcileCertificates(outputs: Outputs, inputs: Inputs, now: number): Promise<Outputs> {
  const { renewCa, issue, drop } = planIssuance(outputs, inputs, now);
  const ca = renewCa
    ? await createClusterCa(inputs, now, outputs.caKey)
    : { certificate: outputs.caCertificate, key: outputs.caKey };
  const certificates = without(outputs.certificates, drop);
  const issued = without(outputs.issued, drop);
  for (const { node } of issue) {
    const subject = { name: `${node.id}.${inputs.clusterName}`.slice(0, 64), hosts: node.hosts, use: node.use };
    const { issueCertificate } = await loadCaModule();
    const certificatePair = await issueCertificate(ca, subject, now, now + parseDuration(inputs.validity));
    certificates[node.id] = certificatePair;
    const ends = new Date(getExpiry(certificatePair.certificate)).toISOString();
    issued[node.id] = { hosts: node.hosts, ends, fingerprint: fingerprint(certificatePair.certificate) };
  }
  return { caCertificate: ca.certificate, caKey: ca.key, certificates, issued };
}

async function createClusterCa({ clusterName }: Inputs, now: number, key?: string): Promise<KeyedCertificate> {
  const { createCa } = await loadCaModule();
  return createCa(`${clusterName} authority`.slice(0, 64), now, now + caValidity, key);
}

function without<Value>(map: Readonly<Record<string, Value>>, keys: readonly string[]): Record<string, Value> {
  return Object.fromEntries(Object.entries(map).filter(([key]) => !keys.includes(key)));
}

/** Loaded lazily: the library takes 0.1 s to load, which runs that issue nothing should not pay. */
function loadCaModule() {
  return import("./ca.ts");
}

/** Returns a certificate's expiry in milliseconds since the epoch. */
function getExpiry(certificate: string): number {
  return new X509Certificate(certificate).validToDate.getTime();
}

/** Only an update renews certificates, so each update leaves them at least two thirds of their lifetime. */
function getRenewalTime(certificate: string): number {
  const { validFromDate: from, validToDate: to } = new X509Certificate(certificate);
  return from.getTime() + (to.getTime() - from.getTime()) / 3;
}

/** Returns a non-secret identifier for a certificate. */
function fingerprint(certificate: string): string {
  return createHash("sha256").update(new X509Certificate(certificate).raw).digest("hex");
}
