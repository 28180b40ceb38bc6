/**
 * The certificates that a node and its etcd use, which are copies of the configured files. A renewed certificate is applied
 * immediately. One from a different CA is applied only after every member trusts that CA, which requires an etcd restart.
 */
import { request } from "node:https";
import type { Logger } from "pino";
import { CertificateFiles } from "../../tls/certificates.ts";
import {
  findIssuingCaFingerprint,
  getCaFingerprints,
  type CertificateMaterial,
  type CertificatePaths,
  coversSubjectAltNames,
  isValidForHost,
  mergeCaBundles,
  readMaterial,
} from "../../tls/material.ts";
import { writeTextDurably } from "../durable-file.ts";
import { type RotatableCredential, isSameSet, type CredentialSet } from "./next-step.ts";
import { getCredentialPath } from "./shared-secret.ts";

/** A certificate with its key and the trusted CAs. */
type Certificate = Pick<CertificateMaterial, "cert" | "key" | "ca">;

const probeTimeoutMilliseconds = 2_000;

/**
 * Returns true if all responding members reject the certificate. A node that was down may have missed that it was replaced.
 * Members reject it once they all present a newer one, which they then accept.
 * @param members their etcd URLs
 */
async function isRejectedByMembers(certificate: Certificate, members: readonly string[]): Promise<boolean> {
  const results = await Promise.all(members.map((url) => probeCertificate(url, certificate)));
  return results.includes("refused") && !results.includes("accepted");
}

function probeCertificate(url: string, { cert, key, ca }: Certificate): Promise<"accepted" | "refused" | undefined> {
  const { promise, resolve } = Promise.withResolvers<"accepted" | "refused" | undefined>();
  const signal = AbortSignal.timeout(probeTimeoutMilliseconds);
  request(new URL("/version", url), { cert, key, ca, agent: false, signal }, (response) => {
    response.destroy();
    resolve("accepted");
  })
    .on("error", ({ code }: NodeJS.ErrnoException) => {
      resolve(code?.includes("_ALERT_") === true ? "refused" : undefined);
    })
    .end();
  return promise;
}

interface PeerCertificatesOptions {
  /** From `p2p.tls`. */
  paths: CertificatePaths;
  dataDirectory: string;
  /** Whether peers may know this node by the certificate that it presented before. */
  isKnown: boolean;
  /** The host at which peers reach this node, if it is configured. */
  address?: string | undefined;
  /** etcd URLs of the other members. */
  members: readonly string[];
  log: Pick<Logger, "warn" | "error">;
  /** Milliseconds since the epoch. */
  now: () => number;
}

/** CA name for a certificate that none of the node's own CAs issued. It is unknown which peers accept it. */
const unknownCa = "unknown";

export class PeerCertificates implements RotatableCredential {
  readonly name = "certificates";
  readonly disrupts = true;
  readonly waitsForAbsent = true;
  /** The files that etcd reads. Certificate and key share a file so that they change atomically. */
  readonly files: { certFile: string; keyFile: string; caFile: string };
  readonly #options: PeerCertificatesOptions;
  readonly #source: CertificateFiles;
  #desired: CredentialSet;
  #inUse: CredentialSet;
  #pendingWork: Promise<unknown> = Promise.resolve();
  #checks = 0;

  /** @throws Error naming the option and the file; EtcdError if the copies cannot be written */
  static async open(options: PeerCertificatesOptions): Promise<PeerCertificates> {
    const { paths, log, now } = options;
    // Changes are logged when they are applied, not when they are read.
    const quiet = { info: () => undefined, warn: log.warn.bind(log), error: log.error.bind(log) };
    const source = await CertificateFiles.open({ use: "p2p", option: "p2p.tls", paths, log: quiet, now });
    const certificates = new PeerCertificates(options, source);
    try {
      await certificates.#initialize();
    } catch (error) {
      source.close();
      throw error;
    }
    source.onChange((material) => {
      certificates.#desired = toCredentialSet(material);
      void certificates.#runExclusive(() => certificates.#renew()).catch(() => undefined);
    });
    return certificates;
  }

  private constructor(options: PeerCertificatesOptions, source: CertificateFiles) {
    const file = (name: string) => getCredentialPath(options.dataDirectory, name);
    this.#options = options;
    this.#source = source;
    this.files = { certFile: file("node.pem"), keyFile: file("node.pem"), caFile: file("ca.pem") };
    this.#desired = toCredentialSet(source.current);
    this.#inUse = this.#desired;
  }

  get inUse(): CredentialSet {
    return this.#inUse;
  }

  get desired(): CredentialSet {
    return this.#desired;
  }

  /** Whether a check for changed files is in progress. */
  get isChecking(): boolean {
    return this.#checks > 0;
  }

  /** Rereads the configured files. Never throws. */
  async check(): Promise<void> {
    this.#checks += 1;
    await this.#source.check();
    await this.#pendingWork;
    this.#checks -= 1;
  }

  accept(restartEtcd: () => Promise<void>): Promise<void> {
    return this.#runExclusive(async () => {
      const { ca } = await readMaterial("p2p.tls", this.files);
      const accepts = await this.#writeCaBundle(ca);
      await restartEtcd();
      this.#inUse = { ...this.#inUse, accepts };
    });
  }

  show(): Promise<void> {
    return this.#runExclusive(() => this.#writeCertificate());
  }

  drop(restartEtcd: () => Promise<void>): Promise<void> {
    return this.#runExclusive(async () => {
      const accepts = await this.#writeCaBundle();
      await restartEtcd();
      this.#inUse = { ...this.#inUse, accepts };
    });
  }

  close(): void {
    this.#source.close();
  }

  /** A known node keeps its previous certificate and trusts the new CAs immediately, since etcd is about to start anyway. */
  async #initialize(): Promise<void> {
    const { isKnown, address, now } = this.#options;
    const before = isKnown ? await readMaterial("p2p.tls", this.files).catch(() => undefined) : undefined;
    if (before?.ca === undefined) {
      await this.#writeCertificate();
      await this.#writeCaBundle();
      return;
    }
    const accepts = await this.#writeCaBundle(before.ca);
    const { shows } = this.#desired;
    const { shows: previouslyPresented } = toCredentialSet(before);
    // Names that only clients use can wait: the peers would reject the new certificate, and the rotation needs this member.
    const coversNames =
      (address !== undefined && isValidForHost(before, address)) || coversSubjectAltNames(before, this.#source.current);
    const isValid = before.notAfter.getTime() > now() && coversNames;
    const keepsPrevious =
      previouslyPresented !== shows && shows !== unknownCa && isValid && !(await this.#isCurrentRejected());
    if (!keepsPrevious) await this.#writeCertificate();
    this.#inUse = { accepts, shows: keepsPrevious ? previouslyPresented : shows };
  }

  async #isCurrentRejected(): Promise<boolean> {
    return isRejectedByMembers(await readMaterial("p2p.tls", this.files), this.#options.members);
  }

  /** Applies the changes that need no coordination with other members. */
  async #renew(): Promise<void> {
    const { accepts, shows } = this.#desired;
    const hasUnknownCa = shows === unknownCa;
    if (hasUnknownCa || shows === this.#inUse.shows) await this.#writeCertificate();
    if (!hasUnknownCa && !isSameSet(accepts, this.#inUse.accepts)) return;
    this.#inUse = { ...this.#inUse, accepts: await this.#writeCaBundle() };
  }

  async #writeCertificate(): Promise<void> {
    const { current } = this.#source;
    const text = [current.cert, current.key].map((part) => `${part.toString().trimEnd()}\n`).join("");
    await writeTextDurably(this.files.certFile, text);
    this.#inUse = { ...this.#inUse, shows: toCredentialSet(current).shows };
  }

  /**
   * Writes the configured CAs and any extra ones.
   * @returns all CAs written, since the config may have changed in the meantime
   */
  async #writeCaBundle(extraCas?: Buffer): Promise<string[]> {
    const { ca = Buffer.alloc(0) } = this.#source.current;
    const text = extraCas === undefined ? ca.toString() : mergeCaBundles(ca, extraCas);
    await writeTextDurably(this.files.caFile, text);
    return getCaFingerprints(Buffer.from(text));
  }

  #runExclusive<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#pendingWork.then(work);
    this.#pendingWork = result.catch((error: unknown) => {
      this.#options.log.error({ err: error }, "cannot reload the certificates");
    });
    return result;
  }
}

function toCredentialSet(material: CertificateMaterial): CredentialSet {
  const { ca } = material;
  return {
    accepts: ca === undefined ? [] : getCaFingerprints(ca),
    shows: findIssuingCaFingerprint(material) ?? unknownCa,
  };
}
