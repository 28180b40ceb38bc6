/** Secrets that tests give to a node and then search for in its output. */
import { hashSync } from "bcryptjs";

/** One recognisable value per kind of secret. Partial leaks are detected too. */
export const secrets = {
  "security.adminToken": "SECRET-admin-token-Qx7Zk1vB",
  "security.apiKeys.[].key": "SECRET-api-key-Wm4Tn8cL",
  "security.apiKeys.[].keyHash": "5ec4e7ba54a4e1d0c9f2b7836a1d0e4f5ec4e7ba54a4e1d0c9f2b7836a1d0e4f",
  apiKeyOfFile: "SECRET-filed-key-Rj2Hs6dP",
  "security.auth.providers.[].secret": "SECRET-jwt-secret-Yb5Gf9aK-of-more-than-32-bytes",
  "security.auth.providers.[].clientSecret": "SECRET-client-secret-Lc3Vt7eN",
  "security.users.[].passwordHash": hashSync("SECRET-password-Dk8Ju1oM", 4),
  "cluster.joinToken": "SECRET-join-token-Ph6Xw2iS-of-more-than-32-bytes",
  "multiRegion.witnessToken": "SECRET-witness-token-Uo4Xd9hE-of-more-than-32-bytes",
  "backup.storage.accessKeyId": "SECRETBACKUPID1A2B3C",
  "backup.storage.secretAccessKey": "SECRET-backup-key-Tz9Bq4uF",
  "backup.storage.sessionToken": "SECRET-session-token-Hw3Rn7cJ",
  "backup.copies.[].accessKeyId": "SECRETCOPYKEYID7G8H9I",
  "backup.copies.[].secretAccessKey": "SECRET-copy-key-Vr6Md2sX",
  "backup.copies.[].sessionToken": "SECRET-copy-token-Kb4Zy8pW",
  "monitoring.tracing.headers": "SECRET-collector-key-Zf5Qa8nD",
  "restore.password": "SECRET-restore-password-Gm5Yd1xA",
  "restore.recoveryKey": "SECRET-recovery-key-Bs8Kf3wZ",
  "inference.backends.[].apiKey": "SECRET-backend-key-Cx4Wb9mQ",
  "vectors.embedding.apiKey": "SECRET-embedding-key-Jq6Ve2hT",
  "artifacts.storage.s3.accessKeyId": "SECRETOBJECTID4D5E6F",
  "artifacts.storage.s3.secretAccessKey": "SECRET-object-key-Nv1Cg5yR",
  "artifacts.upstreams.[].password": "SECRET-upstream-password-Xe8Hb3kU",
  "artifacts.upstreams.[].proxyPassword": "SECRET-proxy-password-Tm5Rw9cZ",
  /** Valid and invalid credentials that clients present. */
  password: "SECRET-password-Dk8Ju1oM",
  wrongKey: "SECRET-wrong-key-Ea7Lp3zT",
  opaqueToken: "SECRET-opaque-token-Fs2Mk6qV",
} as const;

/** The middle of each secret, which matches even if a message quotes only a part. */
const fragments = Object.values(secrets).map((secret) =>
  secret.startsWith("$2") ? secret.slice(20, 32) : secret.slice(7, 22),
);

export function findSecretFragments(text: string): string[] {
  return fragments.filter((fragment) => text.includes(fragment));
}
