/** Validation rules for credentials and roles. */
import type { SharedConfig } from "../sections.ts";
import { keyLimitRules } from "./key-limits.ts";
import { checkEach, checkUnique, type Rule, violationIf } from "./rule.ts";
import { tokenRules } from "./tokens.ts";

type Security = SharedConfig["security"];

/** Secrets from published deployment guides. The other secrets in those guides start with `your-`. */
const publishedSecrets = new Set(["sk-prod-cluster-admin-abc123", "sk-prod-api-service-def456"]);
const sampleHash = `$2b$12$${"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ01234".slice(0, 53)}`;

function isPublished(secret: string): boolean {
  return publishedSecrets.has(secret) || secret.startsWith("your-");
}

/** Whether at least one credential is configured. */
export function hasCredential({ adminToken, adminTokenFile, apiKeys, apiKeysFile, auth }: Security): boolean {
  return (
    adminToken !== undefined ||
    adminTokenFile !== undefined ||
    apiKeys.length > 0 ||
    apiKeysFile !== undefined ||
    auth.providers.some((provider) => provider.type !== "api_key")
  );
}

function listSecrets({ adminToken, apiKeys, auth }: Security): { path: string; secret: string }[] {
  return [
    ...(adminToken === undefined ? [] : [{ path: "security.adminToken", secret: adminToken }]),
    ...apiKeys.flatMap(({ key }, index) =>
      key === undefined ? [] : [{ path: `security.apiKeys.${index}.key`, secret: key }],
    ),
    ...auth.providers.flatMap((provider, index) => {
      const path = `security.auth.providers.${index}`;
      if (provider.type === "jwt" && provider.secret !== undefined)
        return [{ path: `${path}.secret`, secret: provider.secret }];
      if (provider.type === "oauth2" && provider.clientSecret !== undefined)
        return [{ path: `${path}.clientSecret`, secret: provider.clientSecret }];
      return [];
    }),
  ];
}

const formatRoles = (names: readonly string[]) =>
  names.length === 0 ? "the roles in security.rbac.roles, which is empty" : names.join(", ");

/** A cluster spec may omit both, because the components add the hash of a generated key before they plan the nodes. */
export const nodeApiKeyRule: Rule<SharedConfig> = {
  id: "node-api-key-or-its-hash",
  severity: "error",
  description: "In a node config, an API key must have key or key_hash. Only pulumi up generates keys.",
  reads: ["security.apiKeys"],
  check: ({ security: { apiKeys } }) =>
    checkEach("security.apiKeys", apiKeys, ({ key, keyHash }) =>
      violationIf(key === undefined && keyHash === undefined, {
        path: "key",
        message:
          "an API key requires key or key_hash: only pulumi up generates keys, for entries of a cluster spec that are not inside an Output",
        want: "a key_hash from quorumkit hash-password --api-key",
      }),
    ),
  counterexample: { security: { api_keys: [{ name: "API Service", permissions: ["admin"] }] } },
};

export const securityRules: readonly Rule<SharedConfig>[] = [
  ...tokenRules,
  {
    id: "no-published-secrets",
    severity: "error",
    description: "Example secrets from published documentation are not allowed.",
    reads: ["security"],
    check: ({ security: value }) =>
      listSecrets(value)
        .filter(({ secret }) => isPublished(secret))
        .map(({ path }) => ({
          path,
          message: "this secret is a publicly known example value",
          want: "a newly generated random secret",
        })),
    counterexample: {
      security: {
        api_keys: [{ key: "sk-prod-cluster-admin-abc123", name: "Production Admin", permissions: ["admin"] }],
      },
    },
  },
  {
    id: "one-admin-token",
    severity: "error",
    description: "security.admin_token and admin_token_file are mutually exclusive.",
    reads: ["security.adminToken", "security.adminTokenFile"],
    check: ({ security: { adminToken, adminTokenFile } }) =>
      violationIf(adminToken !== undefined && adminTokenFile !== undefined, {
        path: "security.adminTokenFile",
        message: "admin_token and admin_token_file are mutually exclusive",
        want: "exactly one of them",
      }),
    counterexample: { security: { admin_token: "T6b1uJ0aVq8Zc3Xe", admin_token_file: "/etc/quorumkit/admin-token" } },
  },
  {
    id: "api-key-or-its-hash",
    severity: "error",
    description: "The key and key_hash of an API key are mutually exclusive.",
    reads: ["security.apiKeys"],
    check: ({ security: { apiKeys } }) =>
      apiKeys.flatMap(({ key, keyHash }, index) =>
        violationIf(key !== undefined && keyHash !== undefined, {
          path: `security.apiKeys.${index}.key`,
          message: "key and key_hash are mutually exclusive",
          want: "only one of them",
        }),
      ),
    counterexample: {
      security: {
        api_keys: [{ key: "T6b1uJ0aVq8Zc3Xe", key_hash: "0a".repeat(32), name: "API Service", permissions: ["admin"] }],
      },
    },
  },
  ...keyLimitRules,
  {
    id: "roles-exist",
    severity: "error",
    description:
      "The roles of users, and the roles and unscoped permissions of API keys, must be defined in rbac.roles.",
    reads: ["security.users", "security.apiKeys", "security.rbac"],
    check: ({ security: { users, apiKeys, rbac } }) => {
      if (!rbac.enabled) return [];
      const roles = rbac.roles.map(({ name }) => name);
      const known = new Set([...roles, ...rbac.roles.flatMap(({ permissions }) => permissions)]);
      const unknownRoles = users.flatMap((user, index) =>
        user.roles.flatMap((role, position) =>
          roles.includes(role) ? [] : [{ path: `security.users.${index}.roles.${position}`, role }],
        ),
      );
      const unknownPermissions = apiKeys.flatMap((key, index) =>
        key.permissions.flatMap((role, position) =>
          role === "*" || role.includes(":") || known.has(role)
            ? []
            : [{ path: `security.apiKeys.${index}.permissions.${position}`, role }],
        ),
      );
      return [...unknownRoles, ...unknownPermissions].map(({ path, role }) => ({
        path,
        message: `there is no role ${JSON.stringify(role)}`,
        want: `one of ${formatRoles(roles)}`,
      }));
    },
    counterexample: {
      security: { api_keys: [{ key: "T6b1uJ0aVq8Zc3Xe", name: "API Service", permissions: ["nobody"] }] },
    },
  },
  {
    id: "unique-security-names",
    severity: "error",
    description: "The names of users, of API keys and of roles must be unique.",
    reads: ["security.users", "security.apiKeys", "security.rbac.roles"],
    check: ({ security: { users, apiKeys, rbac } }) => [
      ...checkUnique("security.users", users, "username"),
      ...checkUnique("security.apiKeys", apiKeys, "name"),
      ...checkUnique("security.rbac.roles", rbac.roles, "name"),
    ],
    counterexample: {
      security: {
        rbac: {
          roles: [
            { name: "reader", permissions: ["read"] },
            { name: "reader", permissions: ["data:read"] },
          ],
        },
      },
    },
  },
  {
    id: "password-hashes-are-slow",
    severity: "warning",
    description:
      "Password hashes should resist brute force: a bcrypt cost of at least 10, or an scrypt ln of at least 14.",
    reads: ["security.users"],
    check: ({ security: { users } }) =>
      users.flatMap(({ passwordHash }, index) => {
        const [, bcrypt, scrypt] = /^\$2[aby]\$(\d+)|^\$scrypt\$ln=(\d+)/.exec(passwordHash) ?? [];
        return violationIf(Number(bcrypt ?? 10) < 10 || Number(scrypt ?? 14) < 14, {
          path: `security.users.${index}.passwordHash`,
          message: `this hash is too weak to resist brute force: ${bcrypt === undefined ? `ln is ${scrypt ?? 0}` : `its cost is ${Number(bcrypt)}`}`,
          want: "a hash from `quorumkit hash-password`",
        });
      }),
    counterexample: {
      security: {
        auth: { providers: [{ type: "jwt", secret: "0123456789abcdef0123456789abcdef" }] },
        users: [{ username: "admin", password_hash: sampleHash.replace("$12$", "$09$"), roles: ["admin"] }],
      },
    },
  },
  {
    id: "users-need-a-jwt-provider",
    severity: "warning",
    description: "Users can log in only if there is an HS256 JWT provider to sign their tokens.",
    reads: ["security.users", "security.auth.providers"],
    check: ({ security: { users, auth } }) =>
      violationIf(
        users.length > 0 &&
          !auth.providers.some((provider) => provider.type === "jwt" && provider.algorithm === "HS256"),
        {
          path: "security.users",
          message: "users cannot log in without an HS256 jwt provider to sign their tokens",
          want: "no users, or a provider of type jwt with a secret",
        },
      ),
    counterexample: { security: { users: [{ username: "admin", password_hash: sampleHash, roles: ["admin"] }] } },
  },
];
