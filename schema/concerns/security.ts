/** Options for API security: authentication, authorization, audit logging and TLS policy. */
import { z } from "zod";
import { host } from "../kit/address.ts";
import { option, section } from "../kit/option.ts";
import { absolutePath, cidr, repositoryPatterns, time, token } from "../kit/string-formats.ts";
import { authentication } from "./authentication.ts";

const name = () =>
  z
    .string()
    .regex(
      /^[A-Za-z0-9](?:[A-Za-z0-9 ._@+-]{0,126}[A-Za-z0-9])?$/,
      "up to 128 letters (A to Z) and digits, with spaces and . _ @ + - inside",
    );
const roleName = () =>
  z.string().regex(/^[a-z][a-z0-9_-]{0,62}$/, "a lower-case name: a letter, then up to 62 letters, digits and _ -");
const permission = () =>
  z
    .string()
    .regex(
      /^(?:\*|[a-z][a-z0-9_-]{0,62}(?::(?:\*|[a-z][a-z0-9_-]{0,62}))?)$/,
      "a permission or role in lower case, for example *, read, data:write or cluster:*",
    );
const taskType = () =>
  z.string().regex(/^[A-Za-z0-9][A-Za-z0-9._:-]{0,62}$/, "the type of a task: up to 63 letters, digits and . _ : -");

const rateLimit = () => ({
  requestsPerSecond: option(z.int().min(1).max(1_000_000).optional(), {
    description: "Requests a second in the long run. Without it there is no limit.",
    unit: "requests per second",
    apply: "hot",
    example: 100,
  }),
  burstSize: option(z.int().min(1).max(1_000_000).optional(), {
    description: "Requests taken at once. Without it, twice requests_per_second.",
    unit: "requests",
    apply: "hot",
    example: 200,
  }),
});

const user = section(
  { title: "User", description: "Somebody who logs in with a password." },
  {
    username: option(name(), {
      description: "Name to log in with.",
      apply: "hot",
      example: "admin",
    }),
    passwordHash: option(
      z
        .string()
        .regex(
          /^(?:\$2[aby]\$\d{2}\$[./A-Za-z0-9]{53}|\$scrypt\$ln=\d{1,2},r=\d{1,3},p=\d{1,3}\$[A-Za-z0-9+/=]{16,}\$[A-Za-z0-9+/=]{32,})$/,
          "a whole bcrypt ($2b$…) or scrypt ($scrypt$ln=…) hash of the password",
        ),
      { description: "Hash of the password, never the password.", apply: "hot", secret: true },
    ),
    roles: option(z.array(roleName()).max(32).default([]), {
      description: "Roles of the user; without one the user may do nothing.",
      apply: "hot",
      example: ["admin"],
    }),
  },
);

const role = section(
  { title: "Role", description: "A set of permissions." },
  {
    name: option(roleName(), { description: "Name of the role.", apply: "hot", example: "writer" }),
    permissions: option(z.array(permission()).max(128), {
      description:
        "What the role may do: `*` is everything, `data:*` everything with data, `read` any reading, `tasks:work` claiming and ending tasks.",
      apply: "hot",
      example: ["data:write", "data:read", "search:execute"],
    }),
  },
);

const apiKey = section(
  { title: "API key", description: "A key of a program, with its permissions and limits." },
  {
    key: option(token(16).optional(), { description: "The key itself.", apply: "hot", secret: true }),
    keyHash: option(
      z
        .string()
        .regex(/^[0-9A-Fa-f]{64}$/, "the SHA-256 of the key, as 64 hexadecimal digits")
        .optional(),
      {
        description:
          "SHA-256 of the key, in its place: whoever reads the config then can't use it. Only for random keys, as `quorumkit hash-password --api-key` draws them; others can be guessed from it.",
        apply: "hot",
        secret: true,
      },
    ),
    name: option(name(), {
      description: "Name of the key, for logs and limits.",
      apply: "hot",
      example: "API Service",
    }),
    permissions: option(z.array(permission()).max(128), {
      description: "Roles and permissions of the key.",
      apply: "hot",
      example: ["writer"],
    }),
    rateLimits: section(
      { title: "Rate limits of a key", description: "How fast one node takes requests with the key." },
      rateLimit(),
    ).prefault({}),
    quotas: section(
      { title: "Quotas of a key", description: "How much the whole cluster does for the key in a day (UTC)." },
      {
        documentsPerDay: option(z.int().min(0).optional(), {
          description: "Documents and key-value entries written in a day. Without it there is no limit.",
          unit: "documents per day",
          apply: "hot",
          example: 1_000_000,
        }),
        searchesPerDay: option(z.int().min(0).optional(), {
          description: "Searches made in a day. Without it there is no limit.",
          unit: "searches per day",
          apply: "hot",
          example: 10_000_000,
        }),
        tokensPerDay: option(z.int().min(0).optional(), {
          description:
            "Tokens read and written by models in a day (system ollamamax). The request that uses the last of them is answered whole. Without it there is no limit.",
          unit: "tokens per day",
          apply: "hot",
          example: 1_000_000,
        }),
      },
    ).prefault({}),
    inference: section(
      { title: "Inference with a key", description: "Which models the key may use (system ollamamax)." },
      {
        models: option(
          z
            .array(
              z
                .string()
                .regex(
                  /^[A-Za-z0-9*][A-Za-z0-9._/:*-]{0,254}$/,
                  "a model name: up to 255 letters, digits and . _ / : -, where * stands for any characters",
                ),
            )
            .max(256)
            .default([]),
          {
            description: "Models that the key may see and use; * stands for any characters. Empty: every model.",
            apply: "hot",
            example: ["llama3.2:*"],
          },
        ),
        priority: option(z.enum(["high", "normal", "low"]).default("normal"), {
          description: "Highest priority that its requests wait with; X-Priority may ask for a lower one.",
          apply: "hot",
        }),
      },
    ).prefault({}),
    taskTypes: option(z.array(taskType()).max(32).default([]), {
      description: "Types of tasks that the key may submit, claim, read and change. Empty: every type.",
      apply: "hot",
      example: ["build"],
    }),
    keyValuePrefixes: option(z.array(z.string().min(1).max(512)).max(32).default([]), {
      description: "Starts of the keys that the key may read, write, delete, list and watch. Empty: every key.",
      apply: "hot",
      example: ["billing/"],
    }),
    repositories: option(repositoryPatterns(), {
      description:
        "Artifact repositories that the key may use; a trailing * matches any rest. Empty: every repository.",
      apply: "hot",
      example: ["team-a/*"],
    }),
    ipAllowlist: option(z.array(cidr()).max(256).default([]), {
      description: "Networks that the key may be used from. Empty: from anywhere.",
      apply: "hot",
      example: ["10.0.0.0/8"],
    }),
    expiresAt: option(time.optional(), {
      description:
        "Time from which the key is refused; a date alone is the start of that day in UTC. Without it the key doesn't expire.",
      apply: "hot",
      example: "2027-12-31T23:59:59Z",
    }),
  },
);

const rbac = section(
  { title: "Roles and permissions", description: "What those who got in may do." },
  {
    enabled: option(z.boolean().default(true), {
      description: "Checks permissions. Off, whoever has a credential may do everything.",
      apply: "hot",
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
      { description: "The roles. A list of your own replaces all of these.", apply: "hot" },
    ),
  },
);

const audit = section(
  {
    title: "Audit log",
    description:
      "Who did what: one line of JSON for every request that changes something or is refused. Of requests that are alike the first ten of a minute get one (100 of administrators), and one more has the count of the others.",
  },
  {
    enabled: option(z.boolean().default(true), {
      description: "Writes the audit log.",
      apply: "hot",
    }),
    file: option(absolutePath().optional(), {
      description: "File to write to. Without it the lines go into the node's log, marked as audit.",
      apply: "rolling",
      writes: "file",
      example: "/var/log/quorumkit/audit.log",
    }),
    reads: option(z.boolean().default(false), {
      description: "Also writes down requests to admin paths that only read.",
      apply: "hot",
    }),
  },
);

const addressRateLimit = section(
  { title: "Rate limit of an address", description: "How fast one node takes requests from one client address." },
  rateLimit(),
);

const tls = section(
  {
    title: "TLS policy",
    description: "What every TLS listener of the cluster speaks; certificates and versions stand with each listener.",
  },
  {
    ciphers: option(
      z
        .array(
          z
            .string()
            .regex(/^[A-Z0-9][A-Z0-9_-]{2,63}$/, "an OpenSSL cipher name, for example ECDHE-RSA-AES256-GCM-SHA384"),
        )
        .max(64)
        .default([]),
      {
        description: "Ciphers of TLS 1.2 in order of preference. Empty: those that OpenSSL thinks safe.",
        apply: "rolling",
        example: ["ECDHE-RSA-AES256-GCM-SHA384"],
      },
    ),
    names: option(z.array(host()).max(64).default([]), {
      description:
        "Host names and addresses by which clients reach the cluster, for the certificate that the kit issues; localhost and the address that it is published on are in it anyway.",
      apply: "hot",
      example: ["orders.example.com"],
    }),
    preferServerCiphers: option(z.boolean().default(false), {
      description: "Lets the server's order of ciphers win over the client's.",
      apply: "rolling",
    }),
  },
);

export const security = section(
  { title: "Security", description: "Credentials, permissions, audit and TLS policy." },
  {
    adminToken: option(token(16).optional(), {
      description: "Bearer token with every permission. Without any credential admin paths are closed.",
      apply: "hot",
      secret: true,
      env: ["QUORUMKIT_ADMIN_TOKEN"],
    }),
    adminTokenFile: option(absolutePath().optional(), {
      description: "File that holds the admin token alone.",
      apply: "hot",
      reads: "file",
      env: ["QUORUMKIT_ADMIN_TOKEN_FILE"],
      example: "/etc/quorumkit/admin-token",
    }),
    localAdmin: option(z.boolean().optional(), {
      description:
        "Admin paths without a credential for whoever is on the node's machine, while the API listens on its loopback address alone. Default: only where no credential is configured.",
      apply: "hot",
      example: false,
    }),
    apiKeys: option(z.array(apiKey).max(1_000).default([]), {
      description: "API keys.",
      apply: "hot",
    }),
    apiKeysFile: option(absolutePath().optional(), {
      description: "YAML file with further API keys, a list of the same form. It is read again on a reload.",
      apply: "hot",
      reads: "file",
      example: "/etc/grape-vector-db/api_keys.yaml",
    }),
    users: option(z.array(user).max(1_000).default([]), {
      description: "Users; they log in for a token, which needs a JWT provider with a secret.",
      apply: "hot",
    }),
    clientNetworks: option(z.array(cidr()).max(256).default([]), {
      description: "Networks that may reach the API, for firewalls and network policies. Empty: every network.",
      apply: "hot",
      example: ["10.0.0.0/24"],
    }),
    addressRateLimit: addressRateLimit.prefault({}),
    auth: authentication.prefault({}),
    rbac: rbac.prefault({}),
    audit: audit.prefault({}),
    tls: tls.prefault({}),
  },
);
