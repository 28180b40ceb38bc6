/** Options for API security: authentication, authorization, audit logging and TLS policy. */
import * as z from "zod";
import { host } from "../kit/address.ts";
import { option, section } from "../kit/option.ts";
import { absolutePath, cidr, lowerCaseName, repositoryPatterns, time, token } from "../kit/string-formats.ts";
import { matching } from "../kit/matching.ts";
import { authentication } from "./authentication.ts";
import { coversNetwork, coversPattern } from "../kit/covers.ts";
import { locksOut, weakens } from "../kit/impact.ts";
import {
  assigned,
  changed,
  disabled,
  enabled,
  entryRemoved,
  lowered,
  narrowed,
  reduced,
  removed,
  replaced,
  widened,
} from "../kit/triggers.ts";
import {
  expiresSooner,
  identifyKey,
  keyConfined,
  keyReplaced,
  keyRevoked,
  keyUnconfined,
  permissionGained,
  permissionLost,
  permissionShadowed,
  prefixesNarrowed,
  prefixesWidened,
  roleExtended,
  roleReduced,
  roleRemoved,
  signingKeyRenamed,
} from "./access-triggers.ts";

const name = () =>
  matching(
    /^[A-Za-z0-9](?:[A-Za-z0-9 ._@+-]{0,126}[A-Za-z0-9])?$/,
    "up to 128 letters (A to Z) and digits, with spaces and . _ @ + - inside",
  );
const permission = () =>
  matching(
    /^(?:\*|[a-z][a-z0-9_-]{0,62}(?::(?:\*|[a-z][a-z0-9_-]{0,62}))?)$/,
    "a permission or role in lower case, for example *, read, data:write or cluster:*",
  );
const collectionPattern = () =>
  matching(/^(?:\*|[A-Za-z0-9][A-Za-z0-9._-]{0,254}\*?)$/, "a collection name, or a prefix followed by *");
const taskType = () =>
  matching(/^[A-Za-z0-9_-][A-Za-z0-9._:-]{0,79}$/, "a task type: up to 80 letters, digits and . _ : -");

const rateLimit = () => ({
  requestsPerSecond: option(z.int().min(1).max(1_000_000).optional(), {
    description: "Sustained request rate that each node allows. If unset, there is no limit.",
    unit: "requests per second",
    apply: "hot",
    impact: "none",
    example: 100,
  }),
  burstSize: option(z.int().min(1).max(1_000_000).optional(), {
    description: "Maximum number of requests in a burst. Defaults to twice requests_per_second.",
    unit: "requests",
    apply: "hot",
    impact: "none",
    example: 200,
  }),
});

const user = section(
  { title: "User", description: "A user who logs in with a password." },
  {
    username: option(name(), {
      description: "Login name of the user.",
      apply: "hot",
      impact: "none",
      example: "admin",
    }),
    passwordHash: option(
      matching(
        /^(?:\$2[aby]\$\d{2}\$[./A-Za-z0-9]{53}|\$scrypt\$ln=\d{1,2},r=\d{1,3},p=\d{1,3}\$[A-Za-z0-9+/=]{16,}\$[A-Za-z0-9+/=]{32,})$/,
        "a complete bcrypt ($2b$…) or scrypt ($scrypt$ln=…) hash of the password",
      ),
      {
        description: "Hash of the user's password (bcrypt or scrypt). Generate it with `quorumkit hash-password`.",
        apply: "hot",
        impact: locksOut(changed, "clients that use the old password"),
        secret: true,
      },
    ),
    roles: option(z.array(lowerCaseName()).max(32).default([]), {
      description: "Roles of the user. A user without roles has no permissions.",
      apply: "hot",
      impact: [locksOut(permissionLost, "clients that need those roles"), weakens(permissionGained, "authorization")],
      example: ["admin"],
    }),
  },
);

const role = section(
  { title: "Role", description: "A set of permissions." },
  {
    name: option(lowerCaseName(), {
      description: "Name of the role.",
      apply: "hot",
      impact: "none",
      example: "writer",
    }),
    permissions: option(z.array(permission()).max(128), {
      description:
        "Permissions of the role. For example, `*` allows everything, `data:*` all data operations, `read` all reads, and `tasks:work` claiming and finishing tasks.",
      apply: "hot",
      impact: [locksOut(roleReduced, "clients that need those permissions"), weakens(roleExtended, "authorization")],
      example: ["data:write", "data:read", "search:execute"],
    }),
  },
);

const confinement = [
  locksOut(
    keyConfined,
    "its clients from the status and admin routes, and from the key-value store except for key_value_prefixes",
  ),
  weakens(keyUnconfined, "the protection of the status, admin and key-value routes"),
];

const apiKey = section(
  { title: "API key", description: "An API key for an application, with its permissions and limits." },
  {
    key: option(token(16).optional(), {
      description:
        "The API key in plain text. If neither key nor key_hash is set, pulumi up generates a key and returns it in the secret output apiKeys. A node's own config file requires one of them.",
      apply: "hot",
      impact: locksOut(keyReplaced, "clients that use the old key"),
      secret: true,
    }),
    keyHash: option(matching(/^[0-9A-Fa-f]{64}$/, "the SHA-256 of the key, as 64 hexadecimal digits").optional(), {
      description:
        "SHA-256 hash of the API key, instead of key, so that reading the config does not reveal the key. Use it only for random keys, such as those from `quorumkit hash-password --api-key`, because weak keys can be guessed from their hash.",
      apply: "hot",
      impact: locksOut(keyReplaced, "clients that use the old key"),
      secret: true,
    }),
    name: option(name(), {
      description: "Name that identifies the API key in logs and limits.",
      apply: "hot",
      impact: locksOut(signingKeyRenamed, "SQS clients that use the name as their access key ID"),
      example: "API Service",
    }),
    permissions: option(z.array(permission()).max(128), {
      description: "Roles and permissions of the API key.",
      apply: "hot",
      impact: [
        locksOut(permissionLost, "clients that need those permissions"),
        weakens(permissionGained, "authorization"),
      ],
      example: ["writer"],
    }),
    rateLimits: section(
      {
        title: "API key rate limits",
        description: "Rate limit for requests with this API key, enforced separately by each node.",
      },
      rateLimit(),
    ).prefault({}),
    quotas: section(
      { title: "API key quotas", description: "Daily quotas (UTC) for this API key, across the whole cluster." },
      {
        documentsPerDay: option(z.int().min(0).optional(), {
          description:
            "Maximum number of documents and key-value entries that the API key may write per day. If unset, there is no limit.",
          unit: "documents per day",
          apply: "hot",
          impact: locksOut(lowered, "its clients once they reach the quota"),
          example: 1_000_000,
        }),
        searchesPerDay: option(z.int().min(0).optional(), {
          description: "Maximum number of searches per day for the API key. If unset, there is no limit.",
          unit: "searches per day",
          apply: "hot",
          impact: locksOut(lowered, "its clients once they reach the quota"),
          example: 10_000_000,
        }),
        tokensPerDay: option(z.int().min(0).optional(), {
          description:
            "Maximum number of model input and output tokens per day for the API key (system ollamamax). The request that exhausts the quota still completes. If unset, there is no limit.",
          unit: "tokens per day",
          apply: "hot",
          impact: locksOut(lowered, "its clients once they reach the quota"),
          example: 1_000_000,
        }),
      },
    ).prefault({}),
    inference: section(
      {
        title: "API key inference settings",
        description: "Model access and priority of this API key (system ollamamax).",
      },
      {
        models: option(
          z
            .array(
              matching(
                /^[A-Za-z0-9*][A-Za-z0-9._/:*-]{0,254}$/,
                "a model name: up to 255 letters, digits and . _ / : -, with * as a wildcard",
              ),
            )
            .max(256)
            .default([]),
          {
            description:
              "Models that the API key may list and use, with `*` as a wildcard. If empty, all models are allowed.",
            apply: "hot",
            impact: [
              locksOut(narrowed(coversPattern), "clients that use other models"),
              weakens(widened(coversPattern), "authorization"),
            ],
            example: ["llama3.2:*"],
          },
        ),
        priority: option(z.enum(["high", "normal", "low"]).default("normal"), {
          description:
            "Highest queue priority for requests with this API key. A request can choose a lower one with the X-Priority header.",
          apply: "hot",
          impact: "none",
        }),
      },
    ).prefault({}),
    taskTypes: option(z.array(taskType()).max(32).default([]), {
      description: "Task types that the API key may submit, claim, read and change. If empty, all types are allowed.",
      apply: "hot",
      impact: [locksOut(narrowed(), "clients that use other task types"), weakens(widened(), "authorization")],
      example: ["build"],
    }),
    keyValuePrefixes: option(z.array(z.string().min(1).max(512)).max(32).default([]), {
      description:
        "Key prefixes in the key-value store that the API key may read, write, delete, list and watch. If empty, all keys are allowed, or none if the API key has collections or filter.",
      apply: "hot",
      impact: [
        locksOut(prefixesNarrowed, "clients that use other prefixes"),
        weakens(prefixesWidened, "authorization"),
      ],
      example: ["billing/"],
    }),
    repositories: option(repositoryPatterns(), {
      description:
        "Artifact repositories that the API key may use. A trailing `*` matches any suffix. If empty, all repositories are allowed.",
      apply: "hot",
      impact: [
        locksOut(narrowed(coversPattern), "clients that use other repositories"),
        weakens(widened(coversPattern), "authorization"),
      ],
      example: ["team-a/*"],
    }),
    // These three have no default, so that a config without them stays valid for older releases.
    collections: option(z.array(collectionPattern()).min(1).max(256).optional(), {
      description:
        "Collections and aliases that the API key may use (system grape). A trailing `*` matches any suffix. If unset, all are allowed. If set, the key cannot use the status and admin routes, and needs key_value_prefixes for the key-value store.",
      apply: "hot",
      impact: [
        locksOut(narrowed(coversPattern), "clients that use other collections"),
        weakens(widened(coversPattern), "authorization"),
        ...confinement,
      ],
      example: ["docs*"],
    }),
    filter: option(z.record(z.string(), z.unknown()).optional(), {
      description:
        "A metadata filter that every document must match which the API key reads or writes (system grape). If set, the key cannot change collections or aliases, and the other routes are closed to it as with collections.",
      apply: "hot",
      impact: [
        locksOut(assigned, "clients that use other documents"),
        weakens(replaced, "the isolation of documents"),
        ...confinement,
      ],
      example: { tenant: "acme" },
    }),
    writeFilter: option(z.record(z.string(), z.unknown()).optional(), {
      description:
        "A metadata filter for the documents that the API key writes and deletes (system grape), so that it can read more than it can change. If unset, filter applies. It closes the same routes as filter.",
      apply: "hot",
      impact: [
        locksOut(assigned, "clients that change other documents"),
        weakens(replaced, "the isolation of documents"),
        ...confinement,
      ],
      example: { tenant: "acme" },
    }),
    ipAllowlist: option(z.array(cidr()).max(256).default([]), {
      description: "Networks from which the API key may be used. If empty, all networks are allowed.",
      apply: "hot",
      impact: [
        locksOut(narrowed(coversNetwork), "clients in other networks"),
        weakens(widened(coversNetwork), "network isolation"),
      ],
      example: ["10.0.0.0/8"],
    }),
    expiresAt: option(time.optional(), {
      description:
        "Time at which the API key expires. A date without a time means the start of that day in UTC. If unset, the key never expires.",
      apply: "hot",
      impact: [
        locksOut(expiresSooner, "its clients from that time on"),
        weakens(removed, "authentication, because the key never expires"),
      ],
      example: "2027-12-31T23:59:59Z",
    }),
  },
);

const rbac = section(
  { title: "RBAC", description: "Role-based access control (RBAC) for authenticated clients." },
  {
    enabled: option(z.boolean().default(true), {
      description:
        "Enforces role-based access control (RBAC). If false, every authenticated client has all permissions.",
      apply: "hot",
      impact: [locksOut(enabled, "clients that lack a permission"), weakens(disabled, "authorization")],
    }),
    roles: option(
      z
        .array(role)
        .max(64)
        .default([
          { name: "admin", permissions: ["*"] },
          { name: "operator", permissions: ["read", "inference"] },
          { name: "readonly", permissions: ["read"] },
          { name: "worker", permissions: ["tasks:work"] },
          { name: "submitter", permissions: ["tasks:submit", "tasks:read"] },
        ]),
      {
        description: "Role definitions. Setting this list replaces all default roles.",
        apply: "hot",
        impact: [
          locksOut(roleRemoved, "the affected clients"),
          locksOut(permissionShadowed, "clients that have that permission"),
        ],
        entries: { noun: "role", field: "name" },
      },
    ),
  },
);

const audit = section(
  {
    title: "Audit log",
    description:
      "Logs one JSON line for every request that changes something or is rejected. Of similar requests, the first 10 per minute are logged (100 for administrators), and one more line counts the rest.",
  },
  {
    enabled: option(z.boolean().default(true), {
      description: "Writes the audit log.",
      apply: "hot",
      impact: weakens(disabled, "auditing"),
    }),
    file: option(absolutePath().optional(), {
      description: "Path of the audit log file. If unset, the entries go to the node's log, marked as audit entries.",
      apply: "rolling",
      impact: "none",
      writes: "file",
      example: "/var/log/quorumkit/audit.log",
    }),
    reads: option(z.boolean().default(false), {
      description: "Also audits read-only requests to admin paths.",
      apply: "hot",
      impact: weakens(disabled, "auditing"),
    }),
  },
);

const addressRateLimit = section(
  {
    title: "Rate limit per address",
    description: "Rate limit for requests from one client address, enforced separately by each node.",
  },
  rateLimit(),
);

const tls = section(
  {
    title: "TLS policy",
    description:
      "Settings for all TLS listeners of the cluster. Certificates and protocol versions are configured on each listener.",
  },
  {
    ciphers: option(
      z
        .array(
          matching(/^[A-Z0-9][A-Z0-9_-]{2,63}$/, "an OpenSSL cipher name, for example ECDHE-RSA-AES256-GCM-SHA384"),
        )
        .max(64)
        .default([]),
      {
        description:
          "Cipher suites, in order of preference. Names that start with TLS_ apply to TLS 1.3, and the others to TLS 1.2. If empty, nodes use the defaults of Node.js, and the load balancer allows only ECDHE with AES-GCM or ChaCha20 for TLS 1.2.",
        apply: "rolling",
        impact: [locksOut(narrowed(), "clients that support only other ciphers"), weakens(widened(), "TLS")],
        example: ["ECDHE-RSA-AES256-GCM-SHA384"],
      },
    ),
    names: option(z.array(host()).max(64).default([]), {
      description:
        "Host names and IP addresses that clients use to reach the cluster. They become subject alternative names (SANs) of the certificate that quorumkit issues. localhost and the published address are always included.",
      apply: "hot",
      impact: locksOut(reduced(), "TLS clients that use those names"),
      example: ["orders.example.com"],
    }),
    preferServerCiphers: option(z.boolean().default(false), {
      description: "Prefers the server's cipher order to the client's.",
      apply: "rolling",
      impact: "none",
    }),
  },
);

export const security = section(
  { title: "Security", description: "Authentication, RBAC, audit logging and TLS policy." },
  {
    adminToken: option(token(16).optional(), {
      description: "Bearer token with all permissions. If no credential is configured at all, admin paths are closed.",
      apply: "hot",
      impact: locksOut(replaced, "clients that use the old admin token"),
      secret: true,
      env: ["QUORUMKIT_ADMIN_TOKEN"],
    }),
    adminTokenFile: option(absolutePath().optional(), {
      description: "Path of a file that contains only the admin token.",
      apply: "hot",
      impact: locksOut(replaced, "clients that use the old admin token"),
      reads: "file",
      env: ["QUORUMKIT_ADMIN_TOKEN_FILE"],
      example: "/etc/quorumkit/admin-token",
    }),
    localAdmin: option(z.boolean().optional(), {
      description:
        "Allows unauthenticated access to admin paths from the node's own host, if the API listens only on a loopback address. Defaults to true only if no credential is configured.",
      apply: "hot",
      impact: [locksOut(disabled, "local administrators without a credential"), weakens(enabled, "authentication")],
      example: false,
    }),
    apiKeys: option(z.array(apiKey).max(1_000).default([]), {
      description: "API keys that clients can authenticate with.",
      apply: "hot",
      impact: locksOut(keyRevoked, "the affected clients"),
      entries: { noun: "key", field: "name", identify: identifyKey },
    }),
    apiKeysFile: option(absolutePath().optional(), {
      description:
        "Path of a YAML file with additional API keys, in the same format as api_keys. It is read again on each reload.",
      apply: "hot",
      impact: locksOut(replaced, "clients whose keys are only in the old file"),
      reads: "file",
      example: "/etc/grape-vector-db/api_keys.yaml",
    }),
    users: option(z.array(user).max(1_000).default([]), {
      description: "Users who log in with a password to get a token. This requires a JWT provider with a secret.",
      apply: "hot",
      impact: locksOut(entryRemoved(), "the affected clients"),
      entries: { noun: "user", field: "username" },
    }),
    clientNetworks: option(z.array(cidr()).max(256).default([]), {
      description: "Networks that may reach the API, for firewalls and network policies. If empty, all networks may.",
      apply: "hot",
      impact: [
        locksOut(narrowed(coversNetwork), "clients in other networks"),
        weakens(widened(coversNetwork), "network isolation"),
      ],
      example: ["10.0.0.0/24"],
    }),
    addressRateLimit: addressRateLimit.prefault({}),
    auth: authentication.prefault({}),
    rbac: rbac.prefault({}),
    audit: audit.prefault({}),
    tls: tls.prefault({}),
  },
);
